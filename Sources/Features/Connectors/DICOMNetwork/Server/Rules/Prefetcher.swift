import CairnKit
import Imaging
import ImagingParser
import Orders

/// Has another archive send the newest studies of each patient who gets an imaging order. They
/// arrive by C-STORE, and are matched like any others.
struct Prefetcher: PeerRule {
    let name = "priors"
    let resourceType = "ServiceRequest"
    let link: PeerLink
    let studiesMax: Int

    /// The study root information model.
    private static let find = "1.2.840.10008.5.1.4.1.2.2.1"
    private static let move = "1.2.840.10008.5.1.4.1.2.2.2"
    private static let instanceCount: DICOMTag = 0x0020_1208

    func apply(to found: FoundRecord, since version: UInt32) async throws -> Bool {
        let local = try link.node.reader(for: link.peer, at: "DICOM \(link.settings.title)")
        var order: ImagingOrder?
        let isWhole = try await local.orders.forEachImagingOrder(where: [
            .record(anyOf: [found.row.record])
        ]) { _, stored, _ in
            order = try ImagingOrder(stored)
        }
        guard isWhole else { throw AssociationError("an order is unreadable") }
        guard let order, let patient = try await ImagingOrderMatcher(local).patient(of: order)
        else { return true }
        let reader = try link.reader()
        guard try reader.mayRead(patient.found) else { return false }
        try await Association.calling(
            link.title, PresentationContext.proposals(classes: Self.find, Self.move), link.settings
        ) { association in
            guard try await reader.settling({ try $0.note(.opening, patient.found) }) else {
                return
            }
            try await fetch(studies(of: patient, association), ImageArchive(local), association)
        }
        return true
    }

    /// The newest. Another hospital may have given the same number to somebody else.
    private func studies(of patient: OrderedPatient, _ association: Association) async throws
        -> [TextDataSet]
    {
        let keys = TextDataSet([
            (.queryLevel, .cs, "STUDY"), (.patientID, .lo, patient.attributes[.patientID]),
            (.patientName, .pn, nil),
            (.birthDate, .da, nil), (.study, .ui, nil), (.studyDate, .da, nil),
            (.studyTime, .tm, nil), (Self.instanceCount, .is, nil),
        ])
        let all = try await association.ask(
            Message(.find, id: 1, on: association.context(for: Self.find)), keys)
        let own = all.filter { patient.isNamed(in: $0, isUnique: false) }
        if own.count < all.count {
            FailureLog.note(
                "fetching prior studies",
                AssociationError(
                    "\(link.title) has another name or birth date for record "
                        + "\(patient.found.row.record)"
                ))
        }
        func time(_ study: TextDataSet) -> String {
            (study[.studyDate] ?? "0") + (study[.studyTime] ?? "")
        }
        return Array(own.sorted { time($0) > time($1) }.prefix(studiesMax))
    }

    private func fetch(
        _ studies: [TextDataSet], _ archive: ImageArchive, _ association: Association
    ) async throws {
        var failure: Refusal?
        for (place, study) in studies.enumerated() {
            guard let uid = study[.study], DICOMFile.isUID(uid.utf8),
                try await archive.lacks(
                    study: uid, count: study[Self.instanceCount].flatMap { Int($0) })
            else { continue }
            var request = Message(
                .move, id: place + 2, on: try await association.context(for: Self.move))
            request.command.set(.moveDestination, .ae, link.settings.title)
            do {
                try await association.ask(
                    request, TextDataSet([(.queryLevel, .cs, "STUDY"), (.study, .ui, uid)]))
            } catch let refusal as Refusal { failure = refusal }
        }
        if let failure { throw failure }
    }
}
