#pragma once

#include <string>

// Exhaustive fault searches on a simulated disk. Each describes the first violation of the log's guarantees,
// or returns an empty string. The sabotage run checks that they detect deliberate bugs.
namespace cairn::raft {

// Crashes at every operation, keeping various parts of the unsynced data. Recovery must return all
// acknowledged steps, and may return the one in flight. The same must hold after more writes and a second
// crash.
std::string CrashAtEveryOperation();
// Also crashes at every operation during and after recovery. Contents that Open() returned must persist.
std::string CrashInRecoveryAfterAKill();
std::string CrashInRecoveryAfterAnyCrash();
// Fails every operation once. The error must be permanent and lose nothing acknowledged. Recovered contents
// must persist, even after a failed recovery.
std::string FailAtEveryOperation();
// Fills disks of every size. Acknowledged writes must survive.
std::string FillTheDisk();

// Damages a log of two segments, the last one recycled. Recovery must report file and offset if a later
// frame, segment or sync marker proves that the data was synced, and truncate it otherwise.
std::string FlipEveryBit(bool marked);
std::string NoiseInEverySector(bool marked);

// Tears a batch after each byte, in a new and in a recycled segment, then keeps writing.
std::string TearAtEveryLength();
// Tears successive batches at one offset, persisting any subset of pages. They differ only in the first page:
// a truncated batch must not reappear when the next writes its missing pages.
std::string PagesOfABatchThatWasCut();
// The same with batches that differ in every page: one batch's records must not complete another.
std::string PagesOfAnotherBatch();
// A recycled file has an intact old frame at the next batch's offset.
std::string OldFramesInARecycledSegment();
// A known limit: if a power loss drops the sync marker, damage to the last batch looks like a torn tail.
std::string LoseSyncMarker();

}  // namespace cairn::raft
