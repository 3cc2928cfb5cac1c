import CairnKit

/// Code and identifier systems.
enum Systems {
    static let loinc = "http://loinc.org"
    static let snomed = "http://snomed.info/sct"
    static let ucum = "http://unitsofmeasure.org"
    static let member = "urn:cairn:member"

    static func hl7(_ name: String) -> String { "http://terminology.hl7.org/CodeSystem/\(name)" }
}

extension JSONObject {
    /// An Annotation or a CodeableConcept with only `text`; an empty object for `nil`.
    static func text(_ text: String?) -> JSONObject { JSONObject(["text": text]) }

    /// The same as a repeating element.
    static func texts(_ text: String?) -> [JSONObject] { text.map { [.text($0)] } ?? [] }

    /// A CodeableConcept whose text is not the code system's own display.
    static func coded(_ system: String, _ code: String, text: String?) -> JSONObject {
        JSONObject(["coding": [coding(system, code)], "text": text])
    }

    /// A CodeableConcept of one of HL7's code systems.
    static func hl7(_ system: String, _ code: String) -> JSONObject {
        concept(Systems.hl7(system), code)
    }

    /// The `fullUrl` by which entries of one transaction refer to each other. It is not random, so
    /// that a repeated submission is the same request.
    static func entryURL(_ number: Int) -> String {
        "urn:uuid:00000000-0000-4000-8000-\(100_000_000_000 + number)"
    }
}

extension [Field.Option] {
    /// The options with translated labels, for a form field. Records store the English labels.
    var shown: [Field.Option] { map { ($0.value, translatedTerm($0.label)) } }

    func label(of value: String?) -> String? { first { $0.value == value }?.label }
}

/// A FHIR dateTime with the offset in which it was written.
struct LocalTime {
    let ms: Int64
    let offsetMinutes: Int

    /// How far a workstation's clock may be from the node's.
    static let toleranceMs = Duration.minutes(15).signedMs

    init(ms: Int64, offsetMinutes: Int = 0) {
        self.ms = ms
        self.offsetMinutes = offsetMinutes
    }

    init?(_ text: String?) {
        guard let span = text.flatMap({ FHIRTime.span(Array($0.utf8)[...]) }) else { return nil }
        self.init(ms: span.lowMs, offsetMinutes: Int(span.offsetMinutes))
    }

    /// A time before or after this one, in the same zone.
    func adding(_ duration: Duration) -> LocalTime { at(ms + duration.signedMs) }

    /// Another moment in the same zone.
    func at(_ ms: Int64) -> LocalTime { LocalTime(ms: ms, offsetMinutes: offsetMinutes) }

    var day: String { String(text.prefix("2000-01-01".count)) }

    /// "09:20".
    var clock: String { String(text.dropFirst("2000-01-01T".count).prefix("00:00".count)) }

    var date: CivilDate { CivilDate(ms: adding(.minutes(offsetMinutes)).ms) }

    /// In whole seconds, as a form takes it.
    var text: String { FHIRTime.dateTime(ms - ms % 1_000, offsetMinutes: offsetMinutes) }

    /// A day as it was written, or a moment in the page's zone.
    static func words(_ text: String?) -> String? {
        guard let text, text.contains("T"), let time = LocalTime(text) else {
            return text.map(Local.date)
        }
        return Local.minute(time.ms)
    }
}

/// Parts of a line, without those that are missing.
func line(_ parts: String?...) -> String { parts.compactMap { $0 }.joined(separator: " · ") }

/// Text as a search value, with the separators of FHIR's search syntax escaped.
func searchLiteral(_ text: String) -> String {
    text.map { "\\$,|".contains($0) ? "\\\($0)" : String($0) }.joined()
}

extension JSONObject {
    /// A resource's `meta` with sensitivity classes as labels.
    static func labels(_ classes: some Sequence<String>) -> JSONObject {
        let codes = Set(classes.map { $0.uppercased() }).sorted()
        return JSONObject([
            "security": codes.map {
                coding(Systems.hl7($0 == "R" ? "v3-Confidentiality" : "v3-ActCode"), $0)
            }
        ])
    }
}
