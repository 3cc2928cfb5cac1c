import FHIR

/// One member's records about one person, under construction.
///
/// A class, because all scenes append to the same chart. It never leaves the function that creates
/// it.
final class Chart {
    let member: SampleMember
    let person: SamplePerson
    /// The sample's last day; anything that lasts longer is active.
    let until: SampleDay
    /// Whether files are made and attached.
    let hasFiles: Bool
    let patientID: String
    /// The member's own number for the person.
    let number: String
    /// Whom new entries are about: the patient, or for a while their duplicate.
    var subject: String

    private(set) var entries: [SampleEntry] = []
    /// Second versions, which come after all first ones.
    private(set) var later: [SampleEntry] = []
    private var dice: Dice
    /// References to conditions, by the concept's text.
    private var conditions: [String: String] = [:]
    /// The newest prescription of each substance, by its ATC code.
    private var prescriptions: [String: Prescription] = [:]

    struct Prescription {
        let reference: String
        let medicine: Medicine
        let lastDay: SampleDay
        let reason: String?
    }

    init(
        _ person: SamplePerson, at member: SampleMember, seed: UInt64, until: SampleDay,
        hasFiles: Bool
    ) {
        self.member = member
        self.person = person
        self.until = until
        self.hasFiles = hasFiles
        dice = Dice(seed: seed, "chart", member.rawValue, "\(person.index)")
        patientID = dice.uuid().text
        number = "\(member.numberPrefix)-\(Digits.padded(100_000 + person.index * 7 % 900_000, 6))"
        subject = "Patient/\(patientID)"
    }

    /// The next id from this chart's random stream.
    func newID() -> SampleUUID { dice.uuid() }

    /// Adds a resource: type and id, then its other members in their order.
    ///
    /// - Returns: `Type/id`.
    @discardableResult
    func add(_ type: String, at moment: Snapshot, id: String? = nil, _ members: JSONValue) -> String
    {
        let id = id ?? newID().text
        let head: JSONValue = ["resourceType": .string(type), "id": .string(id)]
        let entry = SampleEntry(
            type: type, id: id, version: 1, moment: moment, resource: head.merging(members))
        entries.append(entry)
        return entry.reference
    }

    /// Adds version 2 of an existing resource, with `changes` applied.
    func amend(_ reference: String, at moment: Snapshot, _ changes: JSONValue) {
        guard let first = entries.last(where: { $0.reference == reference }) else { return }
        later.append(
            SampleEntry(
                type: first.type, id: first.id, version: 2, moment: moment,
                resource: first.resource.merging(changes)))
    }

    /// All first versions by time, ties in insertion order.
    var ordered: [SampleEntry] {
        entries.enumerated().sorted {
            ($0.element.moment, $0.offset) < ($1.element.moment, $1.offset)
        }.map(\.element)
    }

    // MARK: What is known about the person

    var patient: JSONValue { .reference("Patient/\(patientID)", person.name) }
    var subjectJSON: JSONValue { .reference(subject, person.name) }

    func condition(_ concept: Concept) -> String? { conditions[concept.text] }

    func remember(_ condition: String, for concept: Concept) {
        conditions[concept.text] = condition
    }

    func prescription(_ medicine: Medicine) -> Prescription? {
        prescriptions[medicine.atc.code]
    }

    func remember(_ prescription: Prescription) {
        prescriptions[prescription.medicine.atc.code] = prescription
    }

    /// Prescriptions that end before `day`, by their code.
    func prescriptions(endingBefore day: SampleDay) -> [Prescription] {
        prescriptions.sorted { $0.key < $1.key }.map(\.value).filter { $0.lastDay < day }
    }
}

extension JSONValue {
    /// A literal reference with an optional display text.
    static func reference(_ reference: String, _ display: String? = nil) -> JSONValue {
        ["reference": .string(reference), "display": display.map { .string($0) }]
    }

    /// A logical reference, to a resource that is stored elsewhere.
    static func logical(
        _ type: String, _ system: String, _ value: String, _ display: String
    ) -> JSONValue {
        let identifier: JSONValue = ["system": .string(system), "value": .string(value)]
        return [
            "type": .string(type), "identifier": identifier, "display": .string(display),
        ]
    }

    /// A concept of one code, without a text of its own.
    static func concept(_ system: CodeSystem, _ code: String, _ display: String) -> JSONValue {
        ["coding": [Coding(system: system, code: code, display: display).json]]
    }
}
