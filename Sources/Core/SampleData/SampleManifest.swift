import FHIR

/// The manifest of a sample, `sample.json`. It is written last, so a folder that has it is
/// complete.
package struct SampleManifest: Sendable {
    /// The file's name.
    package static let name = "sample.json"

    private let population: SamplePopulation
    private var persons: [JSONValue] = []
    private var counts: [Count]
    /// Entries of all files together.
    package private(set) var resourceCount = 0

    /// What one member's files write.
    private struct Count {
        let member: SampleMember
        /// Entries of each type.
        var types: [String: Int] = [:]
    }

    /// An empty manifest.
    package init(_ population: SamplePopulation) {
        self.population = population
        counts = SampleMember.allCases.map { Count(member: $0) }
    }

    /// Counts a file.
    package mutating func add(_ upload: SampleUpload) {
        guard let place = counts.firstIndex(where: { $0.member == upload.member }) else { return }
        for entry in upload.entries { counts[place].types[entry.type, default: 0] += 1 }
        resourceCount += upload.entries.count
    }

    /// Counts a patient and all their files.
    package mutating func add(_ patient: SamplePatient) {
        let person = patient.person
        let records = patient.records.map { record -> JSONValue in
            [
                "member": .string(record.member.rawValue), "id": .string(record.patientID),
                "number": .string(record.number),
                "resources": .integer(record.uploads.reduce(0) { $0 + $1.entries.count }),
            ]
        }
        persons.append([
            "index": .integer(person.index), "name": .string(person.name),
            "role": .string(person.role.rawValue), "gender": .string(person.sex.rawValue),
            "birthDate": .string(person.birth.text),
            "nationalNumber": .string(person.nationalNumber),
            "diseases": .array(patient.diseases.map { .string($0.rawValue) }),
            "patients": .array(records),
        ])
        for record in patient.records { record.uploads.forEach { add($0) } }
    }

    /// The manifest as JSON.
    package var bytes: [UInt8] {
        let members = counts.map { count -> JSONValue in
            let member = count.member
            let types = count.types
            return [
                "folder": .string(member.rawValue), "name": .string(member.name),
                "organization": .string(member.organizationID),
                "staff": .array(Staff.all(member).map(Self.staff)),
                "resources": .integer(types.values.reduce(0, +)),
                "types": .object(
                    JSONObject(
                        members: types.sorted { $0.key < $1.key }.map {
                            ($0.key, $0.value.jsonValue)
                        })),
            ]
        }
        let page: JSONValue = [
            // A whole UInt64 is more than a JSON number holds safely.
            "seed": .string("\(population.seed)"), "until": .string(population.until.text),
            "patients": .integer(population.patients), "resources": .integer(resourceCount),
            "members": .array(members), "persons": .array(persons),
            "users": .array(SampleUser.all(population).map(Self.user)),
        ]
        return page.bytes + [0x0a]
    }

    private static func user(_ user: SampleUser) -> JSONValue {
        [
            "name": .string(user.name), "title": .string(user.title),
            "member": .string(user.member.rawValue), "role": .string(user.role),
            "person": .string(user.person),
        ]
    }

    private static func staff(_ person: Staff) -> JSONValue {
        [
            "name": .string(person.name), "role": .string(person.duty.title),
            "id": .string(person.id),
        ]
    }
}
