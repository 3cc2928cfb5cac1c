/// Where each page is, as of the newest commit and of each open transaction. It does no I/O.
struct PageTable {
    enum Location {
        case memory(Page)
        case database
        /// In the snapshot's temporary file.
        case spilled(PageSpill)
    }

    /// The commit that a transaction sees.
    struct Snapshot {
        let id: Int
        /// The database's size, in pages.
        let count: Int
        /// Its versions of the pages that later commits replaced.
        var replaced: [Int: Location] = [:]
        var spill: PageSpill?
    }

    /// The database's size, in pages.
    private(set) var count: Int
    /// Committed since the last flush began.
    private(set) var dirty: [Int: Page] = [:]
    /// Being written by a flush.
    private var flushing: [Int: Page] = [:]
    /// Pages as they are on disk. When `recent` is full, it replaces `older`.
    private var recent: [Int: Page] = [:]
    private var older: [Int: Page] = [:]
    private(set) var snapshots: [Snapshot] = []
    private var lastSnapshot = 0
    /// Goes up before the database file is written. A read of the file that spans a change of it
    /// is void.
    var generation = 0

    init(count: Int) { self.count = count }

    mutating func begin() -> Snapshot {
        lastSnapshot += 1
        snapshots.append(Snapshot(id: lastSnapshot, count: count))
        return snapshots[snapshots.count - 1]
    }

    /// Returns the snapshot, so that its pages can be freed outside a lock.
    mutating func end(_ id: Int) -> Snapshot? { place(of: id).map { snapshots.remove(at: $0) } }

    private func place(of id: Int) -> Int? { snapshots.firstIndex { $0.id == id } }

    mutating func locate(_ number: Int, in id: Int) -> Location {
        if let place = place(of: id), let found = snapshots[place].replaced[number] { return found }
        if let page = dirty[number] ?? flushing[number] ?? recent[number] { return .memory(page) }
        guard let page = older.removeValue(forKey: number) else { return .database }
        cache(page, number)
        return .memory(page)
    }

    /// Keeps a page as the database file has it in this generation.
    mutating func cache(_ page: Page, _ number: Int) {
        guard dirty[number] == nil, flushing[number] == nil else { return }
        if recent.count >= IndexLimits.sharedCacheBytes / Page.size / 2 {
            older = recent
            recent = [:]
        }
        recent[number] = page
    }

    mutating func commit(_ pages: [Int: Page], count: Int, by id: Int) {
        self.count = count
        for (number, page) in pages {
            let before = dirty.updateValue(page, forKey: number) ?? takeUnchanged(number)
            for place in snapshots.indices
            where snapshots[place].id != id && number < snapshots[place].count
                && snapshots[place].replaced[number] == nil
            {
                snapshots[place].replaced[number] = before.map(Location.memory) ?? .database
            }
        }
    }

    private mutating func takeUnchanged(_ number: Int) -> Page? {
        let cached = (recent.removeValue(forKey: number), older.removeValue(forKey: number))
        return flushing[number] ?? cached.0 ?? cached.1
    }

    /// Notes where a snapshot's replaced pages are now.
    mutating func move(_ pages: [Int: Location], of id: Int, spill: PageSpill?) {
        guard let place = place(of: id) else { return }
        snapshots[place].replaced.merge(pages) { $1 }
        snapshots[place].spill = spill
    }

    /// The pages to write: all dirty ones, and those of `stored` that are not dirty.
    mutating func beginFlush(with stored: [Int: Page]) -> [Int: Page] {
        dirty.merge(stored) { newer, _ in newer }
        flushing = dirty
        dirty = [:]
        return flushing
    }

    /// The written pages stay cached: the next merges and most searches need the newest ones.
    mutating func endFlush() {
        let written = flushing
        flushing = [:]
        for (number, page) in written { cache(page, number) }
    }
}
