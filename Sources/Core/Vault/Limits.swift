/// Every limit of the vault, with its reason.
package enum Limits {
    /// Plaintext bytes sealed by one GCM call: the size at which swift-crypto is fastest
    /// (FACTS.md), and the least that a range read has to open.
    package static let chunkBytes = 64 * 1024
    /// The GCM tag after every chunk (NIST SP 800-38D).
    package static let tagBytes = 16
    /// The random salt before every segment.
    package static let saltBytes = 32
    /// Plaintext bytes in a pack: large enough that objects follow bytes, small enough that an
    /// upload needs a few packs' worth of memory.
    package static let packPlaintextBytes = 8 * 1024 * 1024
    /// What head, salt, tags and table add to a pack full of one version at most: 2.2 kB.
    static let packFramingBytes = 4 * 1024
    /// Versions in a pack: bounds the table of contents and with it a catalogue record.
    package static let packVersions = 4096
    /// Content that an inspection holds whole: the largest resource that a node takes, for it is
    /// read to compare it with the index.
    package static let inspectedBytes = 32 * 1024 * 1024
    /// A sidecar is opened whole; it holds a media type and edits, not content.
    package static let sidecarBytes = 1024 * 1024
    /// The most a pack may take on disk: the content of one full pack, or of one version and
    /// sidecars beyond it, with framing. Decoders refuse more before they allocate.
    package static let packBytes = 32 * 1024 * 1024
    /// The most a provider may give for a fragment: a whole pack, where k is 1.
    package static let fragmentBytes = packBytes + Fragment.headerBytes
    /// A catalogue record: 4,096 versions of two entries, about 110 bytes each, and fragments.
    package static let recordBytes = 4 * 1024 * 1024
    /// A catalogue file is closed once it is this long, so that files stay easy to copy.
    package static let catalogueFileBytes = 64 * 1024 * 1024
    /// Data and parity shards together; the matrix lives in GF(2^8) and a fragment names its index
    /// in one byte.
    package static let shards = 32
    /// Young packs are merged until one takes this much: so the number of objects follows bytes,
    /// not writes.
    package static let mergedBytes = 8 * 1024 * 1024
    /// A pack beyond this is left alone: it was closed since another version did not fit.
    static let smallPackBytes = 7 * 1024 * 1024
    /// What a version counts in a pack at least, in bytes. With 16,384 a pack is full: its table of
    /// contents, which the catalogue signs, grows to some 2 MiB at most.
    static let versionWeight = 512
    /// So many packs below this size are merged though they make no full one together.
    package static let tinyPacks = 128
    static let tinyPackBytes = 128 * 1024
    /// Packs whose place others have taken and that are not gone everywhere: beyond it no more are
    /// merged or moved, until the provider is back that they wait for, or the backup is made.
    static let replacedPacks = 16_384
    /// Packs that are merged in one step: their records are read again while writes wait.
    static let packsAtOnce = 512
    /// Rows of packs that are looked at in one step, while writes wait.
    static let packRows = 128
    /// Small packs that are remembered, at some 64 bytes each; others come after them.
    static let smallPacks = 65_536
    /// Each step of merging or moving packs is followed by a pause so many times as long: it takes
    /// a fifth of the time, and less of a busy disk.
    static let restFactor = 4
    /// How often it is looked whether packs are to be merged, and after a failure.
    static let arrangePauseMilliseconds = 1_000
    static let arrangeRetryMilliseconds = 60_000
    /// How often it is looked for packs that nobody has used for a while.
    static let idleLookSeconds = 3_600
    /// Packs that such a look finds at most.
    static let idlePacks = 4_096
    /// How often the catalogue takes note of which packs were read.
    static let usesSeconds = 60
    /// Packs of which that is remembered meanwhile.
    static let usedPacks = 65_536
    /// Callers' versions that may wait for a group commit; beyond it `put` refuses, so that
    /// memory stays bounded and load is shed with an answer.
    package static let waitingBytes = 64 * 1024 * 1024
    /// Packs of uploads that grow in memory at once, 8 MiB each; further uploads wait for a place
    /// before their second chunk.
    package static let growingPacks = 16
    /// Packs of uploads that are cut into fragments and written at once, 20 MiB each: enough to
    /// keep two cores and a disk busy.
    package static let storingPacks = 2
    /// How long an upload waits for a place: shorter than a connection may be silent.
    package static let placeWaitSeconds = 20
    /// Packs whose fragments are watched, at some 2 KiB each; the watch starts afresh beyond it.
    package static let watchedPacks = 8_192
    /// After so many reads of a pack, its files are looked at only after a pause: that takes a
    /// system call for each fragment, and the read itself three.
    static let busyLooks = 64
    static let busyPause = Duration.milliseconds(50)
    /// Packs whose fragments wait for their first check; further ones wait for their next read.
    package static let waitingChecks = 1_024
    /// Packs that lack fragments after a put and are mended though nobody reads them.
    static let lackingPacks = 4_096
    /// Pause after a mend that failed, for its provider is away; doubled up to three hours where
    /// nobody reads the pack.
    static let mendRetrySeconds = 10
    static let mendRetryDoublings = 10
    /// How long a read waits for fragments to be made again: on disks that answer it takes
    /// milliseconds.
    static let mendWaitSeconds = 2
    /// How long a pack may take to be looked over and mended: 32 MiB at 1 MB/s each way.
    static let mendSeconds = 60
    /// How often the watch looks whether something waits.
    static let watchPauseMilliseconds = 500
    /// How often it is looked whether local copies have to make room on the disk.
    static let spacePauseMilliseconds = 1_000
    /// How long a provider that failed is asked last, and waited for by nobody if others suffice.
    static let avoidSeconds = 30
    /// Calls to a disk that hangs, each holding a thread, before further ones are refused.
    static let abandonedCalls = 4
    /// Calls to one disk that hold a thread at once; further ones wait. Two disks that hang leave
    /// half of the threads to others, however many ask before it is noticed.
    static let callsAtOnce = 8
    /// After this, other fragments are asked for beside those that have not come. Services answer
    /// within 100 ms. Disks of this machine do at once or hang: under load a second is no sign yet.
    static let patienceMilliseconds = 300
    static let nearPatienceMilliseconds = 2_000
    /// Packs that are fetched side by side for one request, 20 MiB of memory each, 40 at most.
    static let broughtAtOnce = 8
    /// How long a read waits in all where too few providers answer, and a put, which sends 8 MiB to
    /// each.
    static let fetchSeconds = 30
    static let putSeconds = 60
    /// How long a start waits until providers are ready: disks take milliseconds, or hang.
    static let prepareSeconds = 5
    /// How long removing a pack's fragments may take.
    static let removalSeconds = 20
    /// Fragments that one step of a sweep looks at: some milliseconds.
    package static let sweptFragments = 512
    /// Headers of fragments that are read side by side, since a service takes its time for each.
    static let headersAtOnce = 16
    /// How long a provider may take for a page of names and their headers: 1,000 from a service
    /// that takes two seconds for each.
    static let pageSeconds = 130
    /// Packs that a sweep remembers before it decides about them, at some 1 KiB each.
    package static let sweptPacks = 16_384
    /// Ranges up to this are read out of the fragments that hold them; for more the whole pack is
    /// put together, which takes four fragments of 2 MiB.
    static let glanceBytes = 1024 * 1024
    /// Packs of which it is remembered that a part was read alone; it starts afresh beyond it.
    static let glancedPacks = 8_192
    /// Requests of `openStream` hand out this much at a time.
    package static let streamPieceBytes = 1024 * 1024
    /// A keystore up to this size is written anew after each erasure, and after each share whose
    /// copies go: some ten seconds a gigabyte. One of a billion versions would never be done.
    static let scouredBytes = 2 << 30
    /// Unwrapped ring keys kept in memory; the cache starts afresh beyond it.
    package static let cachedCompartments = 65_536
    /// How long another member's node may take for one call: 32 MiB at 1 MB/s.
    static let peerSeconds = 40

    // S3 services.

    /// Requests in all, the first included, and the pause before the second at most; each further
    /// one is at most twice as long.
    package static let attempts = 4
    package static let pauseMilliseconds = 100
    /// How long one attempt may take beside what its bytes need on the slowest connection that
    /// still counts, and how long a service may say nothing meanwhile.
    package static let attemptSeconds = 20
    package static let leastBytesPerSecond = 64 * 1024
    package static let silenceSeconds = 10
    /// Fragments beyond this go in parts of this size; S3 wants 5 MiB at least.
    package static let partBytes = 8 * 1024 * 1024
    /// Keys of one listing, the most that S3 gives, and its size: 2 KiB each.
    package static let listedKeys = 1_000
    package static let listingBytes = 2 * 1024 * 1024
}
