import CairnKit
import ClaimRules

/// R4's Invoice has no element for its visit or its payments.
enum InvoiceMark {
    /// Identifier systems.
    static let visit = "urn:cairn:invoiced-visit"
    static let number = "urn:cairn:invoice-number"
    /// The extension that holds one `CashEntry`.
    static let entry = "urn:cairn:cash-entry"
}

/// A line of the cash book.
struct CashEntry: Codable, Sendable {
    /// After a reversal the amount is owed again. After a refund it is not.
    enum Kind: String, Codable, Sendable { case payment, refund, reversal, cancellation }

    static let cash = translatable("Cash")
    static let methods = [
        cash, translatable("Card"), translatable("Mobile money"), translatable("Bank transfer"),
    ]

    let kind: Kind
    let amount: Money
    let method: String?
    let ms: Int64
    /// The clinic's day when it was entered, which a later change of zone must not move.
    var day: String?
    var person: String?
    var reason: String?
    /// Whether the invoice arrived with it, so that the money never passed this desk.
    var isImported = false

    var received: Int64 { kind == .payment ? amount.minor : 0 }
    var refunded: Int64 { kind == .refund || kind == .reversal ? amount.minor : 0 }
    var shownMethod: String { method.map { localized(key: $0) } ?? "" }

    var title: String {
        switch kind {
        case .payment: localized("Payment")
        case .refund: localized("Refund")
        case .reversal: localized("Payment reversed")
        case .cancellation: localized("Charge cancelled")
        }
    }

    /// With the sign that it has in the takings.
    var shownAmount: String {
        kind == .cancellation ? "(\(amount))" : "\(amount.with(received - refunded))"
    }

    func json(by author: Identifier) -> JSONObject {
        let by = JSONObject([
            "identifier": JSONObject.identifier(Records.personSystem, "\(author)"),
            "display": person,
        ])
        let parts = [
            JSONObject(["url": "kind", "valueCode": kind.rawValue]),
            JSONObject(["url": "amount", "valueMoney": amount]),
            JSONObject(["url": "method", "valueString": method]),
            JSONObject(["url": "time", "valueInstant": Instant.format(ms)]),
            JSONObject(["url": "day", "valueDate": day]),
            JSONObject(["url": "person", "valueReference": by]),
            JSONObject(["url": "reason", "valueString": reason]),
        ]
        return JSONObject([
            "url": InvoiceMark.entry, "extension": parts.filter { $0.members.count > 1 },
        ])
    }

    /// The entries that a version of an invoice states.
    fileprivate static func all(in invoice: CareRecord) -> [CashEntry] {
        let json = invoice.json
        let entries = json.extensions(InvoiceMark.entry).compactMap { entry -> CashEntry? in
            guard let kind = entry.mark("kind")?.string.flatMap(Kind.init),
                let amount = Money(entry.mark("amount")),
                let time = LocalTime(entry.mark("time")?.string)
            else { return nil }
            return CashEntry(
                kind: kind, amount: amount, method: entry.mark("method")?.string, ms: time.ms,
                day: entry.mark("day")?.string, person: entry.mark("person")?["display"]?.string,
                reason: entry.mark("reason")?.string)
        }
        return earlierEntries(in: invoice, before: entries) + entries
    }
}

/// An invoice with its entries. It is read from all of the invoice's versions, so that no later
/// version and no deletion takes an entry away. Reading it makes no access decision.
struct Bill {
    /// The newest version, which may be a deletion.
    let current: VersionRow
    /// The newest version that keeps all entries.
    private(set) var record: CareRecord
    /// The version that the first entry was added to.
    private(set) var issued: CareRecord
    private(set) var entries: [CashEntry] = []
    /// Says who last deleted the invoice or altered its entries.
    private(set) var warning: String?

    /// `nil` if the invoice was erased, or deleted before the cash desk had anything to do with it.
    init?(_ found: FoundRecord, _ care: CareReader) async throws {
        try await self.init(found, care.records) { await care.staff.clinicianName($0) }
    }

    /// - Parameter name: of a member of staff.
    init?(_ found: FoundRecord, _ records: Records, name: (Identifier) async -> String)
        async throws
    {
        current = found.row
        let rows =
            found.data.share == nil
            ? try records.index.history(record: found.row.record).filter {
                $0.version <= found.row.version
            } : [found.row]
        let versions = try await records.open(
            rows.reversed(), for: .bookkeeping, isDecided: true)
        guard let first = versions.first(where: { !$0.row.deleted }) else { return nil }
        record = try CareRecord(first)
        issued = record
        for stored in versions {
            if try await take(stored, name) { continue }
            let person = await name(stored.sidecar.author)
            let time = Local.minute(stored.row.lastUpdatedMs)
            warning = localized(
                """
                \(person) deleted or altered invoice \(number) on \(time). Its entries still count.
                """
            )
        }
        if current.deleted, entries.isEmpty, record.invoiceNumber == nil { return nil }
    }

    /// Adds a version's new entries, unless it lacks or alters an earlier one.
    private mutating func take(_ stored: StoredVersion, _ name: (Identifier) async -> String)
        async throws -> Bool
    {
        guard !stored.row.deleted else { return false }
        let version = try CareRecord(stored)
        let stated = CashEntry.all(in: version)
        let keeps = stated.starts(with: entries) {
            $0.kind == $1.kind && $0.amount == $1.amount && $0.method == $1.method
        }
        guard entries.isEmpty || keeps && version.total == total else { return false }
        record = version
        if stated.isEmpty { issued = version }
        for var entry in stated.dropFirst(entries.count) {
            if entry.person == nil {
                entry.person = await name(stored.sidecar.author)
            }
            entry.isImported = stored.row.version == 1
            entries.append(entry)
        }
        return true
    }

    var total: Money? { record.total }
    var path: String { "/care/invoices/\(record.id)" }
    var number: String { record.invoiceNumber ?? "\(current.record)".suffix(10).uppercased() }
    var date: String? { LocalTime.words(record.json["date"]?.string) }
    var isOpen: Bool { record.reading.state == "issued" && !current.deleted }
    var paid: Money? { total?.with(entries.net) }
    var owed: Money? { total?.with(isOpen ? rest(after: entries) : 0) }
    var refundable: Int64 { entries.filter { !$0.isImported }.net }

    private func rest(after entries: [CashEntry]) -> Int64 {
        entries.reduce(total?.minor ?? 0) { rest, entry in
            switch entry.kind {
            case .payment, .cancellation: rest - entry.amount.minor
            case .reversal: rest + entry.amount.minor
            case .refund: rest
            }
        }
    }

    /// The transaction entry that adds to the invoice. Only one without a total is cancelled
    /// without a `CashEntry`.
    func adding(_ entry: CashEntry?, reason: String?, by author: Identifier) -> JSONObject {
        let all = entries + [entry].compactMap(\.self)
        let isCancelled = entry?.kind ?? .cancellation == .cancellation && all.net == 0
        let status = rest(after: all) > 0 ? "issued" : isCancelled ? "cancelled" : "balanced"
        func kept(_ name: String) -> [JSONObject] {
            record.json.items(name).map { JSONObject(copying: $0) }
        }
        let numbers: [JSONObject] =
            record.invoiceNumber == nil ? [.identifier(InvoiceMark.number, number)] : []
        let next = record.json.setting([
            "status": status, "cancelledReason": isCancelled ? reason : nil,
            "identifier": kept("identifier") + numbers,
            "extension": kept("extension") + [entry?.json(by: author)].compactMap(\.self),
        ])
        return .updating(record.reference, with: next, etag: current.deleted ? nil : current.etag)
    }
}

/// Keeps FHIR clients from changing what the cash desk has written. A write rule does not see
/// deletions, which `Bill` shows instead.
struct CashBookRule: WriteRuleSource {
    let index: RecordIndex
    let resourceTypes: Set<String>? = ["Basic", "Invoice"]

    func writeRule() -> WriteRules.Rule? {
        { resource in
            guard try isProtected(resource) else { return }
            throw NodeError(
                .unprocessable, "this record is part of the cash book, and cannot be changed",
                hint: "add a payment, refund or cancellation under Cash desk in the console")
        }
    }

    private func isProtected(_ resource: JSONView) throws -> Bool {
        guard let type = resource.resourceType, let id = resource["id"]?.string else {
            return false
        }
        if type == "Basic" { return id.hasPrefix(DayClose.idPrefix) }
        guard type == "Invoice", try index.current(type: type, fhirID: id) != nil else {
            return false
        }
        let numbered: [IndexClause] = [
            .fhirId(anyOf: [id]),
            .token(parameter: "identifier", anyOf: [.system(InvoiceMark.number)]),
        ]
        return try !resource.extensions(InvoiceMark.entry).isEmpty || CashEntry.hasEarlier(resource)
            || !index.rows(IndexQuery(type: type, clauses: numbered, limit: 1), in: .whole).isEmpty
    }
}

extension [CashEntry] {
    /// Of entries in one currency.
    var net: Int64 { reduce(0) { $0 + $1.received - $1.refunded } }
}

extension CareRecord {
    var total: Money? { Money(json["totalGross"]) }
    fileprivate var invoiceNumber: String? {
        json.items("identifier").first { $0["system"]?.string == InvoiceMark.number }?["value"]?
            .filled
    }
}

extension JSONView {
    /// The value of an extension.
    func mark(_ url: String) -> JSONView? { extensions(url).first?.choiceValue?.value }
}
