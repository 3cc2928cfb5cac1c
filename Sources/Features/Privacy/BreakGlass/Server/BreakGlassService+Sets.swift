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
        // They may have been opened before a restart.
        let isOpened = FailureLog.attempt("reading a break-glass share") {
            try records.emergencyNote(of: glass.id) != nil
                && isHere(glass.terms.wanted, of: custodian)
        }
        guard isOpened != true else { return }
        await openings.retry(glass.id) {
            guard glass.untilMs > clock() else { return }
            defer {
                if state.withLock({ $0.hasMoreSets.remove(glass.id) }) != nil { arrivals.step() }
            }
            do {
                guard let opener = opener.withLock({ $0 }) else { return }
                try await opener.open(
                    glass, of: custodian, at: start + BreakGlassService.custodianFirst,
                    unless: { try isGiven(glass.id) || isDeclined(glass.id) }
                ) { isOneOfSeveral in
                    if isOneOfSeveral { state.withLock { _ = $0.hasMoreSets.insert(glass.id) } }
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
}

/// Opens the emergency sets that other members keep for a custodian whose node is away.
package protocol EmergencySetSource: Sendable {
    /// Opens the sets of all who match from `start` on, and stores them as copies.
    ///
    /// - Parameter willStore: called before a set that was opened is stored, with whether the
    ///   identifier leads to several.
    func open(
        _ glass: BrokenGlass, of custodian: Identifier, at start: ContinuousClock.Instant,
        unless isAnswered: () throws -> Bool, willStore: (Bool) async throws -> Void
    ) async throws
}
