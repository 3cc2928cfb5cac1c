package import CairnKit
import FoundationEssentials

/// Emergencies while the node is away that keeps the records.
extension BreakGlassService {
    /// For so long the custodian's node is asked alone: holders learn who is wanted.
    private static let custodianFirst = Duration.milliseconds(500)

    // MARK: Where the glass was broken

    /// Opens what other members keep of the patient, unless the custodian's node gives it.
    func openSet(_ glass: BrokenGlass) async {
        guard let custodian = glass.custodian else { return }
        let start = ContinuousClock.now
        await openings.retry(glass.id) {
            guard glass.untilMs > clock() else { return }
            do {
                guard let opener = opener.withLock({ $0 }) else { return }
                try await opener.open(
                    glass, of: custodian, at: start + BreakGlassService.custodianFirst,
                    unless: { try isAnswered(glass, by: custodian) }
                ) {
                    // Copies lie under the share, which waits for the ledger.
                    _ = try await settle(glass, since: start)
                }
                return tell(nil, of: glass.id)
            } catch let error as NodeError where error.code == .notFound {
                return tell(error.message, of: glass.id)
            } catch {
                tell(error.nodeMessage, of: glass.id)
                throw error
            }
        }
    }

    /// Whether copies have come under the event: from the custodian's node, or out of a set.
    private func isAnswered(_ glass: BrokenGlass, by custodian: Identifier) throws -> Bool {
        if try isGiven(glass.id) { return true }
        return try records.emergencyNote(of: glass.id) != nil
            && isHere(glass.terms.wanted, of: custodian)
    }

    // MARK: At a holder
}

/// Opens the emergency sets that other members keep for a custodian whose node is away.
package protocol EmergencySetSource: Sendable {
    /// Opens the wanted patient's set from `start` on, and stores it as copies.
    ///
    /// - Parameter willStore: called before a set that was opened is stored.
    func open(
        _ glass: BrokenGlass, of custodian: Identifier, at start: ContinuousClock.Instant,
        unless isAnswered: () throws -> Bool, willStore: () async throws -> Void
    ) async throws
}
