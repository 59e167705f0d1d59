using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>Maps each kind of host access that a daemon must allow to the agent capability that reports it.</summary>
public static class HostAccessSetting
{
    public const string Flag = "--allow-host-access";

    private static readonly (AgentCapabilities Ability, string Name)[] All =
    [
        (AgentCapabilities.AllowsPrivileged, "privileged"), (AgentCapabilities.AllowsDevices, "devices"),
        (AgentCapabilities.AllowsHostPid, "host-pid"),
    ];

    /// <param name="text">comma-separated values of the daemon's setting</param>
    /// <exception cref="FormatException">a value is unknown</exception>
    public static AgentCapabilities Parse(string text) => text.Split(',', StringSplitOptions.TrimEntries).Aggregate(
        AgentCapabilities.None,
        (all, name) => Array.Find(All, known => known.Name == name) is { Name: not null } found
            ? all | found.Ability
            : throw new FormatException("expected privileged, devices or host-pid"));

    public static AgentCapabilities RequiredBy(IReadOnlyDictionary<string, string> labels) =>
        labels.Count == 0 ? AgentCapabilities.None
        : (ServiceOptions.Privileged.Read(labels) ? AgentCapabilities.AllowsPrivileged : 0)
            | (ServiceOptions.Devices.Read(labels).IsEmpty ? 0 : AgentCapabilities.AllowsDevices)
            | (ServiceOptions.HostPid.Read(labels) ? AgentCapabilities.AllowsHostPid : 0);

    /// <returns>the values of the daemon's setting for these capabilities; empty if there are none</returns>
    public static string Format(AgentCapabilities capabilities) =>
        string.Join(',', All.Where(known => capabilities.HasFlag(known.Ability)).Select(known => known.Name));
}
