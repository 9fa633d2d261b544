package config

const Nobody = nobody
