import CairnServer
import FeatureKit
import HTTPKit
import Testing

@testable import NodeSupport

private protocol Point: Sendable {}
private protocol Refined: Point {}
private protocol Other: AnyObject, Sendable {}
private struct Plain: Point {}
private enum Refining: Refined { case only }
private actor Both: Point, Other {}
private final class Outsider: Other {}
private struct Wrapper<Value: Sendable>: Sendable {}
@MainActor private class Base: Point { nonisolated init() {} }
private final class Derived: Base { nonisolated override init() { super.init() } }
extension Wrapper: Point where Value == Int {}
extension String: Point {}

/// The lookup reads the program's conformance records itself, so a new toolchain could break it.
struct FeatureLookupTests {
    @Test func servicesAreFoundHoweverTheyConform() {
        let services = FeatureServices()
        let conforming: [any Sendable] = [
            Plain(), Refining.only, Both(), Wrapper<Int>(), Derived(), "text", Optional(Plain()),
        ]
        for service in conforming + [Outsider(), Wrapper<Bool>(), 1] { services.add(service) }
        #expect(services.all((any Point).self).count == conforming.count)
        #expect(services.all((any Refined).self).count == 1)
        #expect(services.all((any Other).self).count == 2)
        #expect(services.all((any Point & Other).self).count == 1)
        #expect(services.all(Outsider.self).count == 1)
        #expect(!Conformers(to: (any Point).self).mayInclude(Outsider.self))
    }

    @Test func exactlyTheFeaturesThatFailACastAreRuledOut() {
        func compare<Wanted>(_ point: Wanted.Type) {
            for feature in StandardFeatures.all {
                let conforms = feature is Wanted
                #expect(Conformers(to: point).mayInclude(feature) == conforms, "\(feature)")
            }
        }
        compare((any NodeFeature.Type).self)
        compare((any EndpointProvider.Type).self)
    }
}
