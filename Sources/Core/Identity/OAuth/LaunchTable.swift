import CivilTime
package import LedgerCore
import Synchronization

/// The opaque `launch` values of SMART's EHR launch. Each serves one person and client, once.
package final class LaunchTable: Sendable {
    private struct Launch {
        let handle, client, patient: String
        let endsMs: UInt64
    }

    /// No FHIR id has an underscore.
    private static let prefix = "launch_"
    /// Enough to sign in to the application and read the consent screen.
    private static let lifetimeMs = Duration.minutes(10).ms
    /// Of one person; the oldest goes first.
    private static let openMax = 16
    private let launches = Mutex([Identifier: [Launch]]())

    /// Has no launch yet.
    package init() {}

    /// Returns the handle of a new launch.
    package func open(_ client: String, patient: String, by person: Identifier, nowMs: UInt64)
        -> String
    {
        var random = SystemRandomNumberGenerator()
        let launch = Launch(
            handle: Self.prefix + "\(Identifier(using: &random))", client: client, patient: patient,
            endsMs: nowMs + Self.lifetimeMs)
        launches.withLock { $0[person] = ($0[person] ?? []).suffix(Self.openMax - 1) + [launch] }
        return launch.handle
    }

    /// The FHIR id of a launch's patient; `nil` if it is unknown, used, expired or somebody else's.
    package func patient(
        of handle: String, _ client: String, by person: Identifier, nowMs: UInt64, usingUp: Bool
    ) -> String? {
        launches.withLock { launches in
            let launch = launches[person]?.first {
                $0.handle == handle && $0.client == client && nowMs < $0.endsMs
            }
            if usingUp { launches[person]?.removeAll { $0.handle == launch?.handle } }
            return launch?.patient
        }
    }
}
