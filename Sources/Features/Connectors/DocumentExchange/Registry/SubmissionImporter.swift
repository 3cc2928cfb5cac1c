import CairnKit
import DocumentExchangeParser

/// Reads a submission that waits in the intake queue, so that staff can choose its patient.
struct SubmissionImporter: Importer {
    enum Profile: String, CaseIterable {
        case mhd, xds
    }

    let profile: Profile
    let repositoryID: String

    /// Options of an input: the `Content-Type` of a SOAP message, and the FHIR base of a bundle.
    static let typeOption = "content-type"
    static let baseOption = "base"

    var format: ImportFormat {
        ImportFormat(
            name: profile.rawValue, title: profile == .mhd ? "MHD submission" : "XDS.b submission",
            mediaType: profile == .mhd ? "application/fhir+json" : "application/octet-stream",
            isText: false)
    }

    /// Submissions come by their own routes.
    func recognises(_ head: [UInt8]) -> Bool { false }

    func read(_ input: ImportInput) async throws -> ImportItem {
        do {
            guard profile == .xds else {
                let base = input.options[Self.baseOption]
                let bases = base.map { [ServerBase($0 + "/mhd"), ServerBase($0)] } ?? []
                return item(try ProvideBundle.entries(in: input.bytes, bases: bases))
            }
            let type = input.options[Self.typeOption]
            let message = try SOAPMessage(input.bytes, contentType: type)
            let request = try ProvideRequest(try message.request(), message, repositoryID)
            return item(try request.entries.map { try $0.parsed() })
        } catch let fault as SOAPFault {
            throw NodeError(.unprocessable, fault.reason)
        } catch let error as RegistryError {
            throw NodeError(.unprocessable, error.sentence)
        }
    }

    /// What the intake stores of a submission.
    func item(_ sent: [JSONView]) -> ImportItem {
        let patient = Submission.patient(describedIn: sent).bytes
        let count = sent.count { $0["resource"]?["resourceType"]?.string == Registry.document }
        var item = ImportItem(patient: patient, title: "\(count) document\(count == 1 ? "" : "s")")
        {
            var submission = Submission(sent, $0.reader, assigned: $0.patient)
            let isNew: Bool
            do { isNew = try await submission.prepare() } catch let error as RegistryError {
                throw Unmappable(error.sentence)
            }
            let known = submission.described.compactMap { submission.entries[$0].existing }
            return (isNew ? try submission.changes().entries : [])
                + known.map { .unchanged($0.reference) }
        }
        item.finish = { patient, reader in
            var submission = Submission(sent, reader, assigned: "Patient/\(patient)")
            // The document's page says if entries are missing. The documents are stored anyway.
            do { if try await submission.prepare() { return } } catch {
                if error is RegistryError { return }
                return FailureLog.note("reading a replayed submission again", error)
            }
            _ = await submission.importClinicalEntries(submission.storedOutcomes)
        }
        item.authority = .refers
        item.locks = Submission.locks(of: sent)
        item.key = "\(Digest.sha256(patient + sent.flatMap(Self.identity)))"
        return item
    }

    /// The parts of an entry that a resend repeats. Its URNs and times may be new.
    private static func identity(of entry: JSONView) -> [UInt8] {
        guard let resource = entry["resource"] else { return [] }
        guard resource["resourceType"]?.string != "Bundle" else { return Array(resource.rawBytes) }
        let links = [resource["subject"]?["reference"], resource.attachment?["url"]]
            .compactMap { $0?.string }.filter { !$0.hasPrefix("urn:") }
        return JSONObject([
            "uniqueId": resource.uniqueID, "links": links,
            "data": resource["data"] ?? resource.attachment?["data"],
        ]).bytes
    }
}

extension RegistryError {
    /// The context with the location.
    var sentence: String { context + (location.map { " (\($0))" } ?? "") }
}
