import AccessPolicy
import FHIR
import HL7v2Parser
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

extension RecordReader {
    /// The most that MSH-10 holds in version 2.5.1.
    private static let controlIDLength = 20

    /// A version of a DiagnosticReport as an ORU. Its control id is the same each time.
    ///
    /// - Throws: `NodeError.unprocessable` if it is not about a Patient that the caller may read.
    func resultMessage(_ stored: StoredVersion, tables: MappingTables) async throws -> [UInt8] {
        var report = try FHIRValue(stored)
        guard let patient = try await follow(report["subject"], to: "Patient", in: report) else {
            throw NodeError(
                .unprocessable, "the report's subject is not a Patient that you may read")
        }
        var (observations, open) = ([FHIRValue](), report["result"]?.items ?? [])
        var (seen, isComplete) = (Set<String?>(), true)
        while !open.isEmpty {
            let reference = open.removeFirst()
            guard seen.insert(reference["reference"]?.text).inserted else { continue }
            guard seen.count <= HL7Limits.resourcesMax else {
                throw NodeError(
                    .unprocessable, "the report has more than \(HL7Limits.resourcesMax) results")
            }
            let observation = try await follow(reference, to: "Observation", in: report)
            isComplete = isComplete && observation != nil
            observations += observation.map { [$0] } ?? []
            open = (observation?["hasMember"]?.items ?? []) + open
        }
        if !isComplete, !["cancelled", "entered-in-error"].contains(report["status"]?.text) {
            report["status"] = .string("partial")
        }
        let order = try await follow(
            report["basedOn"]?.items.first, to: "ServiceRequest", in: report)
        let version = Digest.sha256(stored.row.record.bytes + "\(stored.row.version)".utf8)
        return ResultMessage(
            report: report, patient: patient, observations: observations, order: order,
            facility: try records.state.member(access.member)?.description_p.name ?? "",
            controlID: String("\(version)".prefix(Self.controlIDLength)), tables: tables
        ).bytes
    }

    /// What a Reference names; `nil` if it is missing or hidden.
    private func follow(_ reference: FHIRValue?, to type: String, in report: FHIRValue) async throws
        -> FHIRValue?
    {
        switch reference?["reference"]?.text.map(ReferenceTarget.init) {
        case .contained(let id):
            return report["contained"]?.items.first {
                $0["id"]?.text == id && $0["resourceType"]?.text == type
            }
        case .relative(type, let id, let version):
            do {
                return try FHIRValue(await read(type: type, id: id, version: version))
            } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
                return nil
            }
        default: return nil
        }
    }
}
