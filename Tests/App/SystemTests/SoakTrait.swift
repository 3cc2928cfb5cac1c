import TestSupport
import Testing

extension Trait where Self == ConditionTrait {
    /// For a test of volume or endurance that has no short version.
    static var soak: Self { .enabled(if: Soak.isOn, "only make soak runs it") }
}
