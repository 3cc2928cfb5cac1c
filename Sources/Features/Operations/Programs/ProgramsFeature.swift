package import FeatureKit
import LedgerRuntime
import NodeSupport
import RecordStore

/// Contracts that members write themselves, in WebAssembly.
package enum ProgramsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(ProgramPreflight(state: context.records.state))
    }
}
