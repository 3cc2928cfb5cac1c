import CairnKit
import SampleLogin

/// Shows the steps of the demo's set-up in the terminal and on the login page.
struct DemoProgress {
    enum Step: String, CaseIterable {
        case members = "Starting the members"
        case patients = "Loading sixty invented patients"
        case people = "Enrolling the staff"
        case work = "Preparing everybody's work"
        case abroad = "Starting the network abroad"
    }

    let layout: DemoLayout
    let withAbroad: Bool
    /// False with `--json`, which prints one line only.
    let prints: Bool

    /// Call once the first member accepts requests.
    func begin() throws {
        if prints { Output.line("The login page is open at \(layout.url(layout.founder))") }
        try show(.members)
    }

    func show(_ step: Step) throws {
        let steps = Step.allCases.filter { withAbroad || $0 != .abroad }
        let number = steps.prefix { $0 != step }.count + 1
        try SampleProgress.write(
            SampleProgress(activity: step.rawValue, step: number, stepCount: steps.count),
            toDirectory: layout.data(layout.founder))
        if prints { Output.line("[\(number)/\(steps.count)] \(step.rawValue)") }
    }

    func end() throws { try SampleProgress.write(nil, toDirectory: layout.data(layout.founder)) }
}
