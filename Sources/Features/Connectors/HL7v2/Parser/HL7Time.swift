import FHIR

/// HL7's `YYYY[MM[DD[HH[MM[SS[.S]]]]]][+/-ZZZZ]`.
struct HL7Time {
    /// As FHIR writes it: `2021`, `2021-03` or `2021-03-04`.
    let date: String
    /// `hh:mm:ss[.s]`; `nil` for a date alone.
    let clock: String?
    /// From UTC.
    let offsetMinutes: Int?

    /// Also reads ISO 8601, which some senders write.
    init?(_ text: String) {
        var rest = Array(text.utf8.prefix(40))[...]
        if rest.dropFirst(4).first == UInt8(ascii: "-"),
            rest.dropFirst(7).first == UInt8(ascii: "-")
        {
            let time = rest.dropFirst(10).filter { !"T: ".utf8.contains($0) }
            rest = rest.prefix(10).filter { $0 != UInt8(ascii: "-") } + time
        }
        func digits() -> [UInt8] {
            let found = rest.prefix { (0x30...0x39).contains($0) }
            rest = rest.dropFirst(found.count)
            return Array(found)
        }
        func string(_ bytes: some Collection<UInt8>) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        let all = digits()
        guard (4...14).contains(all.count), all.count % 2 == 0 else { return nil }
        let pairs = stride(from: 4, to: all.count, by: 2).map { string(all[$0..<$0 + 2]) }
        var fraction = ""
        if all.count == 14, rest.first == UInt8(ascii: ".") {
            rest.removeFirst()
            fraction = "." + string(digits())
        }
        date = ([string(all[..<4])] + pairs.prefix(2)).joined(separator: "-")
        let time = (pairs.dropFirst(2) + ["00", "00"]).prefix(3).joined(separator: ":")
        clock = pairs.count > 2 ? time + fraction : nil
        let zone = string(rest)
        if zone.isEmpty || zone == "Z" {
            offsetMinutes = zone.isEmpty ? nil : 0
        } else if rest.count == 5, let number = Int(zone), abs(number) <= 1_400,
            abs(number) % 100 < 60
        {
            offsetMinutes = number / 100 * 60 + number % 100
        } else {
            return nil
        }
        guard FHIRTime.range(clock.map { "\(date)T\($0)Z" } ?? date) != nil else { return nil }
    }

    /// A FHIR dateTime.
    ///
    /// - Parameter zone: gives the offset in minutes of a local time without one.
    func dateTime(zone: (_ localSeconds: Int64) -> Int) -> String {
        guard let clock else { return date }
        let local = "\(date)T\(clock)"
        let offset = offsetMinutes ?? zone((Instant.parse(local + "Z") ?? 0) / 1_000)
        let parts = [abs(offset) / 60, abs(offset) % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }
        return local + (offset < 0 ? "-" : "+") + parts.joined(separator: ":")
    }

    /// A FHIR date, dateTime or instant as HL7 writes it.
    static func text(fhir: String) -> String {
        let date = fhir.prefix(10).filter { $0 != "-" }
        guard fhir.count > 19 else { return date }
        let zone = fhir.hasSuffix("Z") ? "+0000" : fhir.suffix(6).filter { $0 != ":" }
        return date + fhir.dropFirst(11).prefix(8).filter { $0 != ":" } + zone
    }

    static func text(ms: Int64) -> String { text(fhir: Instant.format(ms)) }
}
