import CairnKit
import FoundationEssentials

/// Sends the matches of a search. Access is checked and audited just before each request is sent.
extension Subscriptions {
    /// A Bundle of this size takes no further resource; many servers refuse bodies over 1 MiB.
    private static let bundleBytes = 512 << 10

    /// Sends waiting events, up to a limit.
    func deliver(_ id: Identifier, _ transport: NoticeTransport) async throws {
        let before = entry(id)?.kept.confirmed ?? 0
        var failure: (any Error)?
        do {
            while let entry = entry(id), !entry.options.isPaused, !Task.isCancelled,
                entry.kept.confirmed < min(entry.kept.newest, before + UInt64(Self.togetherMax))
            {
                try await deliverNext(id, entry, transport)
            }
        } catch { failure = error }
        try change(id, saves: entry(id)?.kept.confirmed != before) { _ in }
        if let failure { throw failure }
    }

    private func deliverNext(_ id: Identifier, _ entry: Entry, _ transport: NoticeTransport)
        async throws
    {
        let kept = entry.kept
        let options = entry.options
        guard let reader = try reader(for: entry)?.sending(to: receiver(of: entry)) else {
            return try end(id)
        }
        if let hold = access.hold(on: reader.request.caller.person) { throw hold }
        // Whoever stole the key may have made this subscription.
        guard try options.keys.isSubset(of: keys(of: kept)) else {
            throw NodeError(
                .forbidden, "a key of the subscriber was revoked; PUT the Subscription to resume")
        }
        // A retry repeats the request that was audited, without the events that arrived since.
        let limit = entry.audited.max() ?? .max
        let waiting = kept.events.filter { $0.number > kept.confirmed && $0.number <= limit }
        var told = [SubscriptionDocument.Event]()
        var withheld = Set<UInt64>()
        var last = kept.newest
        var bytes = 0
        for event in waiting.prefix(options.isPlain ? 1 : kept.togetherMax)
        where bytes < Self.bundleBytes {
            last = event.number
            if let shown = try await reveal(event, options.content, to: reader) {
                told.append(shown)
                bytes += shown.resource?.count ?? 0
            } else {
                withheld.insert(event.number)
            }
        }
        // A plain notification cannot name a resource without its content.
        if options.isPlain, options.content == .fullResource,
            told.contains(where: { $0.resource == nil })
        {
            told = []
            changeInMemory(id) { $0.options.omissions.insert(.unexportable) }
        }
        if !told.isEmpty {
            // An outage must not fill the patient's log, so only the first and the last attempt are
            // audited.
            let numbers = Set(told.map(\.event.number))
            if !numbers.isSubset(of: entry.audited) {
                try await reader.trail.settle(reader.request)
            }
            changeInMemory(id) { $0.audited = numbers }
            try await post(.events, told, entry, transport)
            try await reader.trail.settle(reader.request)
        }
        let now = access.clock()
        changeInMemory(id) {
            if !told.isEmpty { $0.reachedMs = now }
            $0.audited = []
            confirm(last, without: withheld, in: &$0.kept)
        }
    }

    /// What a reader may see of a match now; the read is added to their audit trail. `nil` if the
    /// record is hidden, deleted or erased, or the version was filed under the wrong patient.
    /// Sending the resource is an export: without that permission, the reader gets only its
    /// reference.
    func reveal(
        _ event: WireNoticeEvent, _ content: SubscriptionOptions.Content, to reader: RecordReader
    ) async throws -> SubscriptionDocument.Event? {
        let parts = event.about.split(separator: "/").map(String.init)
        var reader = reader.unattended
        // No memory budget is needed, because `$events` keeps nothing that it opens.
        reader.room = nil
        guard parts.count == 2, let record = Identifier(hex: parts[0]),
            let found = try access.records.index.found(record: record), !found.row.deleted,
            try reader.ignoringLease.judge(found, .read).decision.isPermitted
        else { return nil }
        func version(to operation: AccessOperation, by reader: RecordReader) async throws
            -> StoredVersion?
        {
            do {
                let stored = try await reader.read(
                    type: found.row.type, id: found.row.fhirID, version: parts[1], to: operation)
                let patients = [nil, found.data.subject]
                return stored.row == found.row || patients.contains(stored.sidecar.patient)
                    ? stored : nil
            } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
                return nil
            }
        }
        var isExport = try content == .fullResource && reader.ignoringLease.mayExport(found)
        if isExport, parts[1] != "\(found.row.version)" {
            // An earlier version may be hidden although the newest is not.
            let unaudited = try access.reader(reader.request, access.trail(), access.records)
            isExport = try await version(to: .read, by: unaudited.unattended) != nil
        }
        let name = found.row.reference
        if isExport, let stored = try await version(to: .export, by: reader) {
            return .init(
                event: event, reference: name, version: stored.row,
                resource: try stored.served())
        }
        return try await version(to: .read, by: reader).map {
            .init(event: event, reference: name, version: $0.row)
        }
    }

    func keys(of kept: WireSubscription) throws -> Set<String> {
        let person = try Identifier(kept.person).flatMap(
            PeopleDirectory(state: access.state).person)
        return Set(person?.keys.map { "\($0.id)" } ?? [])
    }
}
