# A store in memory, for the tests and the micro benchmarks.
starling_library(starling_memory_store SOURCES memory_store.cc DEPS starling_storage)
