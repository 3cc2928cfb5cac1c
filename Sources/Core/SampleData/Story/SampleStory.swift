import FHIR

/// What `cairn demo` adds to the sample at its first start: work that is open today, for each role.
///
/// Resources have fixed ids, so writing them again creates no second one.
package struct SampleStory: Sendable {
    /// Resources that one person writes together.
    package struct Part: Sendable {
        /// The ``SampleUser/label`` of the author.
        package let author: String
        /// Its name is unique in the story.
        package let upload: SampleUpload
    }

    /// The sample that `cairn sample` writes by default.
    package static let population = SamplePopulation(seed: 1, patients: 60)

    /// Uses break-glass access. An overdue review suspends him, so he is not a demo login.
    package static let emergencyDoctor = SampleUser.staff(
        .hospital, .emergency, "emergency-doctor", "doctor", "practitioner")

    let now: Snapshot
    /// The hospital's member id on the ledger.
    let hospitalID: String

    /// - Parameters:
    ///   - nowSeconds: Since 1970.
    ///   - hospitalID: The hospital's member id on the ledger.
    package init(nowSeconds: Int, hospitalID: String) {
        now = Snapshot(seconds: nowSeconds)
        self.hospitalID = hospitalID
    }

    /// The FHIR id, at a member, of the patient with a role.
    package static func patientID(_ role: SampleRole, at member: SampleMember) -> String {
        chart(role, at: member).patientID
    }

    /// In the order in which they are written.
    package var parts: [Part] {
        [
            part("staff", by: "clerk", .hospital, staff),
            part("registrations", by: "clerk", .hospital, registrations),
            part("clinic-records", by: "clinic-doctor", .clinic, clinicRecords),
            part("hospital-records", by: "doctor", .hospital, hospitalRecords),
        ]
    }

    private func part(
        _ name: String, by author: String, _ member: SampleMember, _ entries: [SampleEntry]
    ) -> Part {
        Part(author: author, upload: SampleUpload(member: member, name: name, entries: entries))
    }

    static func person(_ index: Int) -> SamplePerson {
        SamplePerson(index: index, seed: population.seed, until: population.until)
    }

    static func chart(_ role: SampleRole, at member: SampleMember) -> Chart {
        chart((0..<population.patients).first { SampleRole.of($0) == role } ?? 0, at: member)
    }

    static func chart(_ index: Int, at member: SampleMember) -> Chart {
        Chart(
            person(index), at: member, seed: population.seed, until: population.until,
            hasFiles: false)
    }

    /// A resource whose id follows from its name.
    func entry(
        _ type: String, _ name: String, at member: SampleMember, _ members: JSONValue
    ) -> SampleEntry {
        let id = member.id(type, "story-\(name)")
        let head: JSONValue = ["resourceType": .string(type), "id": .string(id)]
        return SampleEntry(
            type: type, id: id, version: 1, moment: now, resource: head.merging(members))
    }
}
