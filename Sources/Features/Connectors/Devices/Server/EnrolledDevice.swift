import CairnKit
import DevicesParser

/// A version of a FHIR Device that names its patient, its public key and its policy.
struct EnrolledDevice: Sendable {
    let row: VersionRow
    let resource: JSONView
    /// Who wrote this version. Readings are written in their name.
    let clinician: Identifier
    /// `Patient/id`.
    let patient: String
    let key: WalletPublicKey
    let policy: FilterPolicy
    let policyText: String
    /// Whether an earlier version was revoked, as `Revocations` finds.
    var wasRevoked = false

    static let system = "urn:cairn:device"
    static let code = "remote-monitor"
    private static let keyExtension = "urn:cairn:extension:device-key"
    private static let policyExtension = "urn:cairn:extension:device-policy"
    private static let enrolledByExtension = "urn:cairn:extension:enrolled-by"

    var id: String { row.fhirID }
    var name: String { resource.items("deviceName").first?["name"]?.string ?? "Device" }
    var isActive: Bool { resource.hasActiveStatus && !wasRevoked }
    /// Whether the patient enrolled it.
    var isOwn: Bool { resource.extensionText(Self.enrolledByExtension) != nil }
    var patientID: String { String(patient.dropFirst("Patient/".count)) }

    /// `nil` for any other Device, and for a copy of another member's.
    init?(_ stored: StoredVersion) throws {
        guard !stored.row.deleted, stored.sidecar.origin == nil else { return nil }
        let resource = try stored.parsed()
        guard let key = resource.extensionText(Self.keyExtension).flatMap(DeviceKey.publicKey),
            DeviceKey.deviceID(key) == stored.row.fhirID,
            let patient = resource.reference("patient")?.literal, patient.hasPrefix("Patient/"),
            let text = resource.extensionText(Self.policyExtension),
            let policy = try? FilterPolicy(Array(text.utf8))
        else { return nil }
        row = stored.row
        clinician = stored.sidecar.author
        self.resource = resource
        self.patient = patient
        self.key = key
        self.policy = policy
        policyText = text
    }

    /// The elements of a new one.
    ///
    /// - Parameter isOwn: whether the patient enrols it themselves.
    static func members(
        name: String, patient: String, keyPEM: String, policy: String, isOwn: Bool = false
    ) -> JSONObject {
        JSONObject([
            "extension": [
                JSONObject.text(keyExtension, keyPEM), JSONObject.text(policyExtension, policy),
                isOwn ? JSONObject.text(enrolledByExtension, "patient") : nil,
            ].compactMap { $0 },
            "status": "active",
            "deviceName": [JSONObject(["name": name, "type": "user-friendly-name"])],
            "type": JSONObject.concept(system, code, "Remote monitoring device"),
            "patient": JSONObject.reference(patient),
        ])
    }

    /// The transaction entry of the next version.
    func entry(status: String, policy: String) -> JSONObject {
        let others = resource.items("extension").filter {
            $0["url"]?.string != Self.policyExtension
        }
        let extensions =
            others.map { JSONObject(copying: $0) } + [.text(Self.policyExtension, policy)]
        let next = resource.setting(["status": status, "extension": extensions])
        return .updating(row.reference, with: next, etag: row.etag)
    }

    /// The id of a record that follows from this device and some facts, so that it is written once.
    func recordID(_ kind: String, _ facts: String...) -> String {
        let digest = Digest.sha256(Array(([id, patient] + facts).joined(separator: "\n").utf8))
        return "\(kind)-" + "\(digest)".prefix(32)
    }
}

extension JSONView {
    func extensionText(_ url: String) -> String? {
        extensions(url).first?["valueString"]?.string
    }

    var hasActiveStatus: Bool { self["status"]?.isString("active") ?? false }
}

extension JSONObject {
    /// An extension with a string.
    static func text(_ url: String, _ text: String) -> Self {
        JSONObject(["url": url, "valueString": text])
    }

}
