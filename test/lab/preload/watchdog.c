/* The side of the lab's watchdog that is in a host; ../watchdog.go has the other, and defines DEVICE and SOCKET. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

static const struct sockaddr_un address = {AF_UNIX, SOCKET};

/* answer is the watchdog's number, or a negative errno. It hangs up on an open while the device is open already. */
static int32_t answer(int fd)
{
	int32_t value;
	return TEMP_FAILURE_RETRY(recv(fd, &value, sizeof value, 0)) == sizeof value ? value : -EBUSY;
}

static int open_device(int flags)
{
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | (flags & O_CLOEXEC ? SOCK_CLOEXEC : 0), 0);
	if (fd < 0)
		return -1;
	int32_t result = connect(fd, (const struct sockaddr *)&address, sizeof address) < 0 ? -errno : answer(fd);
	if (result >= 0)
		return fd;
	close(fd);
	errno = -result;
	return -1;
}

int open(const char *path, int flags, ...)
{
	va_list more;
	va_start(more, flags);
	mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;
	va_end(more);
	/* The kernel refuses the device, and checks the path before it is read here. */
	int fd = openat(AT_FDCWD, path, flags, mode);
	return fd < 0 && errno == EACCES && strcmp(path, DEVICE) == 0 ? open_device(flags) : fd;
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));

/* is_device goes by the end of the path that the socket has outside of the host. */
static int is_device(int fd)
{
	struct sockaddr_un peer = {0};
	socklen_t size = sizeof peer;
	return getpeername(fd, (struct sockaddr *)&peer, &size) == 0 && peer.sun_family == AF_UNIX &&
	       strstr(peer.sun_path, "/watchdog/socket") != NULL;
}

int ioctl(int fd, unsigned long request, ...)
{
	va_list more;
	va_start(more, request);
	int *argument = va_arg(more, int *);
	va_end(more);
	if (_IOC_TYPE(request) != WATCHDOG_IOCTL_BASE || !is_device(fd))
		return syscall(SYS_ioctl, fd, request, argument);

	uint32_t what = request;
	if (what == WDIOC_GETSUPPORT) {
		struct watchdog_info info = {WDIOF_SETTIMEOUT | WDIOF_MAGICCLOSE | WDIOF_KEEPALIVEPING, 0, "pgsqlms lab"};
		memcpy(argument, &info, sizeof info);
		return 0;
	}
	struct {
		unsigned char mark[4];
		uint32_t request;
		int32_t argument;
	} call = {{0xff, 'i', 'o', 0xff}, what, what == WDIOC_SETTIMEOUT || what == WDIOC_SETOPTIONS ? *argument : 0};
	int32_t result = send(fd, &call, sizeof call, MSG_NOSIGNAL) < 0 ? -errno : answer(fd);
	if (result < 0) {
		errno = -result;
		return -1;
	}
	if (what == WDIOC_SETTIMEOUT || what == WDIOC_GETTIMEOUT)
		*argument = result;
	return 0;
}
