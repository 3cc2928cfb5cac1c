import NodeSupport

/// Private channels: ledgers that only some members store, anchored on main.
package enum ChannelsFeature: Feature {}
