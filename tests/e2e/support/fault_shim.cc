// Gives one process a wrong wall clock, a disk that stalls reads, syncs slowly or only pretends to,
// or a limit of threads. tests/e2e/support/shim.py loads it with LD_PRELOAD and switches the faults
// while the process runs. The monotonic clock, by which programs wait, stays right.
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

#include <dlfcn.h>

namespace {

constexpr std::int64_t second_ns = 1'000'000'000;

// The test writes these fields, in this order.
struct Faults {
  std::int64_t since_ns;  // from this true time on …
  std::int64_t shown_ns;  // … the clock shows this time …
  std::int64_t speed;     // … and runs this many times as fast
  std::int64_t syncs_lie;
  std::int64_t max_threads;  // that the process may start in its life; 0: no limit
  std::int64_t sync_delay_us;
  std::int64_t reads_stall;
  std::int64_t no_wait_errno;  // of each read with RWF_NOWAIT; 0: none
  std::int64_t stalled_reads;  // this process writes it
};

volatile Faults* faults() {
  static volatile Faults* const shared = [] {
    const char* path = std::getenv("STARLING_FAULTS");
    const int file = path == nullptr ? -1 : ::open(path, O_RDWR | O_CLOEXEC);
    void* page = file < 0
                     ? MAP_FAILED
                     : ::mmap(nullptr, sizeof(Faults), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    return page == MAP_FAILED ? nullptr : static_cast<volatile Faults*>(page);
  }();
  return shared;
}

std::int64_t wall_ns() {
  timespec now{};
  ::syscall(SYS_clock_gettime, CLOCK_REALTIME, &now);
  const std::int64_t true_ns = now.tv_sec * second_ns + now.tv_nsec;
  const volatile Faults* wrong = faults();
  return wrong == nullptr || wrong->speed == 0
             ? true_ns
             : wrong->shown_ns + (true_ns - wrong->since_ns) * wrong->speed;
}

int faulty_sync(const char* name, int file) {
  using Sync = int (*)(int);
  const volatile Faults* wrong = faults();
  if (wrong != nullptr && wrong->syncs_lie != 0) {
    return 0;
  }
  if (wrong != nullptr && wrong->sync_delay_us != 0) {
    ::usleep(static_cast<useconds_t>(wrong->sync_delay_us));
  }
  return reinterpret_cast<Sync>(::dlsym(RTLD_NEXT, name))(file);
}

void stall_read() {
  volatile Faults* wrong = faults();
  if (wrong == nullptr || wrong->reads_stall == 0) {
    return;
  }
  __atomic_fetch_add(&wrong->stalled_reads, 1, __ATOMIC_SEQ_CST);
  while (wrong->reads_stall != 0) {
    ::usleep(1000);
  }
  __atomic_fetch_sub(&wrong->stalled_reads, 1, __ATOMIC_SEQ_CST);
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  if (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE) {
    return static_cast<int>(::syscall(SYS_clock_gettime, clock, now));
  }
  const std::int64_t ns = wall_ns();
  *now = {.tv_sec = ns / second_ns, .tv_nsec = ns % second_ns};
  return 0;
}

int gettimeofday(timeval* now, void* /*zone*/) noexcept {
  const std::int64_t ns = wall_ns();
  *now = {.tv_sec = ns / second_ns, .tv_usec = ns % second_ns / 1000};
  return 0;
}

time_t time(time_t* now) noexcept {
  const time_t seconds = wall_ns() / second_ns;
  if (now != nullptr) {
    *now = seconds;
  }
  return seconds;
}

int fsync(int file) { return faulty_sync("fsync", file); }
int fdatasync(int file) { return faulty_sync("fdatasync", file); }

ssize_t pread(int file, void* buffer, size_t size, off_t offset) {
  stall_read();
  static const auto next = reinterpret_cast<decltype(&pread)>(::dlsym(RTLD_NEXT, "pread"));
  return next(file, buffer, size, offset);
}

ssize_t preadv2(int file, const iovec* buffers, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) == 0) {
    stall_read();
  } else if (faults() != nullptr && faults()->no_wait_errno != 0) {
    errno = static_cast<int>(faults()->no_wait_errno);
    return -1;
  }
  static const auto next = reinterpret_cast<decltype(&preadv2)>(::dlsym(RTLD_NEXT, "preadv2"));
  return next(file, buffers, count, offset, flags);
}

int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*body)(void*),
                   void* argument) noexcept {
  static std::atomic<std::int64_t> started = 0;
  const std::int64_t max = faults() == nullptr ? 0 : faults()->max_threads;
  if (++started > max && max != 0) {
    return EAGAIN;
  }
  const auto create =
      reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
  return create(thread, attributes, body, argument);
}

}  // extern "C"
