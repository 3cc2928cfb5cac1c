package import FeatureKit
import LedgerRuntime
import NodeSupport
import RecordStore

/// Contracts that members write themselves, in WebAssembly.
package enum ProgramsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        let runner = ProgramRunner(main: context.ledgers.main)
        context.services.add(runner)
        context.services.add(ProgramPreflight(state: context.records.state, runner: runner))
    }
}
