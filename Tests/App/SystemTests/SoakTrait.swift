import TestSupport
import Testing

extension Trait where Self == ConditionTrait {
    /// For a test of volume or endurance that has no short version, or a variant of another test.
    static var soak: Self { .enabled(if: Soak.isOn, "only make soak runs it") }
}
