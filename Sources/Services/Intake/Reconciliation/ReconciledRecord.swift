import CivilTime
package import FHIR
package import RecordStore

/// A resource with its sender, and the time as of which each element was stated.
///
/// Each element is a last-writer-wins register, so inputs give the same resource in any order. The
/// times are in `meta.extension`, and so are written, replicated and erased with the resource.
package final class ReconciledRecord {
    package let type: String
    /// `Type/id`, or the `fullUrl` of one that gets its id when it is stored.
    package let reference: String
    /// `nil` for a new one.
    package let row: VersionRow?
    /// The sending system; `nil` if no import has named one, empty if several state the record.
    package var sender: String?
    /// The resource as stated: without its withdrawal, which a later input may undo.
    package var content: JSONValue
    package private(set) var withdrawal: Withdrawal?
    /// Whether the input is about this record, and whether it arrived after a newer input.
    var isNamed = false
    var hasNewer = false
    let stored: JSONValue?
    /// By `Slot.key`, with `*` for all others. After `#` stands an event's latest time, and after
    /// `?` the earliest time of an event or a default.
    private var times: [String: SourceTime] = [:]
    private var storedTimes: [String: SourceTime] = [:]

    private static let prefix = "urn:cairn:extension:source-"
    /// No time zone is further ahead. A time beyond it would block all later inputs.
    private static let aheadMax = Duration.days(1)

    init(type: String, reference: String, content: JSONValue) {
        self.type = type
        self.reference = reference
        self.content = content
        row = nil
        stored = nil
    }

    /// A stored version.
    package init(_ version: StoredVersion) throws {
        let resource = JSONValue(copying: try version.parsed())
        type = version.row.type
        reference = version.row.reference
        row = version.row
        stored = resource
        content = resource
        func text(_ name: String) -> String? {
            resource["meta"]?["extension"]?.items
                .first { $0["url"]?.string == Self.prefix + name }?["valueString"]?.string
        }
        for group in text("times")?.split(separator: ";") ?? [] {
            let words = group.split(separator: " ")
            let time = words.first.flatMap(SourceTime.init(stored:))
            for key in words.dropFirst() { times[String(key)] = time }
        }
        storedTimes = times
        sender = text("sender") ?? (statedAt == nil ? nil : "")
        guard let note = text("withdrawal"),
            let before = try? JSONDocument(parsing: Array(note.utf8)).root,
            let reason = before["reason"]?.string.flatMap(Withdrawal.init)
        else { return }
        var stated = resource
        for name in Withdrawal.elements {
            stated[name] = before[name].map(JSONValue.init(copying:))
        }
        // Otherwise staff have changed the status since.
        if reason.applied(to: stated) == resource {
            content = stated
            withdrawal = reason
        }
    }

    /// The resource as readers get it.
    package var resource: JSONValue {
        Withdrawal.consistent(withdrawal?.applied(to: content) ?? content)
    }

    /// Whether the record must be written even if the input is not about it.
    var isChanged: Bool { times != storedTimes || resource != stored.map(Withdrawal.consistent) }

    /// The resource with the extensions that `init` reads.
    func written(nowMs: Int64) -> JSONValue {
        var keys: [String: [String]] = [:]
        for (time, pairs) in Dictionary(grouping: times, by: \.value) {
            let text = time.text { $0 > nowMs + Self.aheadMax.signedMs ? nowMs : $0 }
            keys[text, default: []] += pairs.map(\.key)
        }
        let groups = keys.map { ([$0] + $1.sorted()).joined(separator: " ") }.sorted()
        let note = withdrawal.map { reason in
            var before: JSONValue = ["reason": .string(reason.rawValue)]
            for name in Withdrawal.elements { before[name] = content[name] }
            return String(decoding: before.sorted.bytes, as: UTF8.self)
        }
        var resource = resource
        var meta = content["meta"] ?? [:]
        var extensions = meta["extension"]?.items ?? []
        extensions.removeAll { $0["url"]?.string?.hasPrefix(Self.prefix) == true }
        let texts: [(String, String?)] = [
            ("sender", sender), ("times", groups.joined(separator: "; ")), ("withdrawal", note),
        ]
        for case (let name, let text?) in texts where !text.isEmpty {
            extensions.append(["url": .string(Self.prefix + name), "valueString": .string(text)])
        }
        meta["extension"] = .array(extensions)
        resource["meta"] = meta
        return resource
    }

    // MARK: Times

    /// The time of the newest input that stated it.
    package var statedAt: SourceTime? { self[latest: "stated"] }

    /// Whether no import has stored a time in the record.
    package var isUndated: Bool { times.isEmpty }

    /// Whether any input after this time has left a trace in it.
    package func isTouched(after time: SourceTime) -> Bool {
        times.values.contains { time.isOlder(than: $0) }
    }

    /// When an event last happened to it. Assigning an older time has no effect.
    package subscript(latest event: String) -> SourceTime? {
        get { times["#" + event] }
        set { times["#" + event] = newValue?.latest(times["#" + event]) }
    }

    /// When an event first happened to it. Assigning a later time has no effect.
    package subscript(earliest event: String) -> SourceTime? {
        get { times["?" + event] }
        set {
            guard let known = times["?" + event], newValue?.isOlder(than: known) == false else {
                return times["?" + event] = newValue
            }
        }
    }

    /// `nil` unless an input of this time has overwritten what was stated at the same time.
    func tie(at time: SourceTime) -> Tie? {
        guard let stored, let last = storedTimes["#stated"]?.latest(storedTimes["#withdrawn"]),
            last.ties(with: time), !last.isOlder(than: statedAt?.latest(times["#withdrawn"]))
        else { return nil }
        let new = Dictionary(slots(of: resource).map { ($0.key, $0) }) { $1 }
        let lost = slots(of: stored).filter { slot in
            let stated =
                Withdrawal.elements.contains(slot.key)
                ? last : storedTimes[slot.key] ?? storedTimes["*"]
            return !slot.accumulates && stated?.ties(with: time) == true
                && slot.value != new[slot.key]?.value
        }
        return lost.isEmpty ? nil : Tie(record: self, old: stored, elements: Set(lost.map(\.key)))
    }

    // MARK: Statements

    /// Takes over each element of a resource, unless a newer input has stated that element.
    ///
    /// - Parameter isWhole: whether the elements that it lacks are removed.
    package func state(_ resource: JSONValue, by source: Source, isWhole: Bool = false) throws {
        let parsed = try JSONDocument(parsing: resource.bytes).root
        state(elements: JSONValue(copying: parsed), by: source, isWhole: isWhole)
    }

    /// The same for a value without `raw` parts. A `null` removes its element.
    package func state(elements: JSONValue, by source: Source, isWhole: Bool = false) {
        var slots = slots(of: elements)
        let old = current
        if isWhole {
            let named = Set(slots.map(\.key))
            slots += old.values.filter { !named.contains($0.key) }.map(\.emptied)
        }
        for slot in slots { set(slot, over: old[slot.key], at: source.time, isWhole: isWhole) }
        if isWhole {
            times = times.filter { !Self.isElement($0.key) || source.time.isOlder(than: $0.value) }
            times["*"] = source.time.latest(times["*"])
        }
        add(meta: elements["meta"])
        sender = sender ?? source.sender
        restate(at: source.time)
    }

    /// Fills the elements that no input has stated. Of two defaults, the earlier one stays.
    ///
    /// - Parameter refills: whether they also stand in for elements that an input removed.
    package func assume(_ defaults: JSONValue, at time: SourceTime, refills: Bool = false) {
        isNamed = true
        let slots = slots(of: defaults)
        let old = slots.isEmpty ? [:] : current(near: slots)
        for slot in slots { assume(slot, over: old[slot.key], at: time, refills: refills) }
        add(meta: defaults["meta"])
    }

    /// Notes that an input repeats it as it is.
    package func confirm(by source: Source) {
        sender = [nil, source.sender].contains(sender) ? source.sender : ""
        restate(at: source.time)
    }

    /// Dates a record that was stored without times. That alone writes no version.
    package func backdate(to source: Source) {
        for key in current.keys where times[key] == nil { times[key] = source.time }
        sender = source.sender
        times["#stated"] = source.time
        storedTimes = times
    }

    /// Ends it, unless it was stated later.
    package func withdraw(_ reason: Withdrawal, at time: SourceTime?) {
        let time = time ?? .unknown
        guard !time.isOlder(than: statedAt) else { return }
        // Each later list would otherwise write another version.
        if withdrawal != reason { self[latest: "withdrawn"] = time }
        withdrawal = reason
    }

    /// Undoes its withdrawal.
    package func reinstate() {
        withdrawal = nil
        times["#withdrawn"] = nil
    }

    /// Takes over what was stated of a record that turned out to be the same one.
    package func absorb(_ other: ReconciledRecord) {
        let old = current
        let new = other.current
        for (key, slot) in old.mapValues(\.emptied).merging(new, uniquingKeysWith: { $1 }) {
            if let time = other.time(of: key) {
                set(slot, over: old[key], at: time, isWhole: other.times["*"] != nil)
            } else {
                assume(slot, over: old[key], at: other[earliest: key] ?? .unknown)
            }
        }
        if let time = other.statedAt, !time.isOlder(than: times["#withdrawn"]) { reinstate() }
        for (key, time) in other.times {
            if key.hasPrefix("?") {
                self[earliest: String(key.dropFirst())] = time
            } else {
                times[key] = time.latest(Self.isElement(key) ? self.time(of: key) : times[key])
            }
        }
        if let reason = other.withdrawal { withdraw(reason, at: other.times["#withdrawn"]) }
        add(meta: ["security": other.content["meta"]?["security"]])
        sender = sender ?? other.sender
    }

    private static func isElement(_ key: String) -> Bool { !"#?*".contains(key.first ?? "*") }

    private func time(of key: String) -> SourceTime? { times[key] ?? times["*"] }

    private func slots(of resource: JSONValue) -> [Slot] {
        Slot.all(of: resource, TypeLayout(resourceType: type))
    }

    private var current: [String: Slot] {
        Dictionary(slots(of: content).map { ($0.key, $0) }) { $1 }
    }

    /// The part of `current` that may have the keys of these slots. An element's name begins its
    /// members' keys, and a choice's key begins its name.
    private func current(near wanted: [Slot]) -> [String: Slot] {
        let near = content.pairs.filter { name, _ in
            name == "extension"
                || wanted.contains { name.hasPrefix($0.key) || $0.key.hasPrefix(name) }
        }
        return Dictionary(slots(of: .object(JSONObject(members: near))).map { ($0.key, $0) }) { $1 }
    }

    private func restate(at time: SourceTime) {
        let isEnded = withdrawal != nil && time.isOlder(than: times["#withdrawn"])
        isNamed = true
        hasNewer = isEnded || time.isOlder(than: statedAt)
        if !isEnded { reinstate() }
        self[latest: "stated"] = time
    }

    private func set(_ slot: Slot, over old: Slot?, at time: SourceTime, isWhole: Bool) {
        let known = self.time(of: slot.key)
        let isOlder = time.isOlder(than: known)
        if slot.accumulates, !isWhole {
            slot.joined(with: old, isOlder: isOlder).write(to: &content)
        } else if !isOlder {
            slot.write(to: &content, over: old)
        }
        guard !isOlder else { return }
        times[slot.key] = time.latest(known)
        if old != nil { times["?" + slot.key] = nil }
    }

    private func assume(_ slot: Slot, over old: Slot?, at time: SourceTime, refills: Bool = false) {
        let isOpen = self.time(of: slot.key) == nil || refills && old == nil && times["*"] == nil
        guard slot.value != nil, isOpen,
            old == nil || time.isOlder(than: self[earliest: slot.key])
        else { return }
        slot.write(to: &content, over: old)
        // Only a visit's default status varies. Any other differs because staff changed it.
        if type == "Encounter" || !Withdrawal.elements.contains(slot.key) {
            self[earliest: slot.key] = time
        }
    }

    /// Labels are only ever added, also by an older input.
    private func add(meta new: JSONValue?) {
        guard let new else { return }
        var meta = content["meta"] ?? [:]
        for (name, value) in new.pairs where value != .null {
            let known = meta[name]?.items ?? []
            meta[name] =
                value.items.isEmpty
                ? meta[name] ?? value : .array(known + value.items.filter { !known.contains($0) })
        }
        content["meta"] = meta
    }
}
