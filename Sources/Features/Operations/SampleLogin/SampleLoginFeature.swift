import NodeSupport

/// One-click login as the sample people of `cairn demo`.
package enum SampleLoginFeature: Feature {}
