using System.Globalization;

namespace Orchestrator.Core.Names;

/// <summary>Lets a service name or a published port target one slot of a service instead of all its tasks.</summary>
public static class SlotTargets
{
    private const string PortPrefix = "swarmnet.slot=";

    /// <summary>An entry of a service name. It equals the name of the slot's tasks: <c>db.2</c>.</summary>
    public static string Entry(string service, int slot) =>
        string.Create(CultureInfo.InvariantCulture, $"{service}.{slot}");

    public static bool HasSlot(string entry) => entry.Contains('.');

    public static string ServiceOf(string entry) => entry.Split('.')[0];

    /// <summary>The name of the published ports for an entry; null if it has no slot.</summary>
    public static string? PortNameOf(string entry) => HasSlot(entry) ? PortPrefix + entry.Split('.')[1] : null;

    public static bool IsSlotPort(string? portName) =>
        portName is not null && portName.StartsWith(PortPrefix, StringComparison.Ordinal);

    public static bool Includes(string entry, string taskName) =>
        entry.Equals(HasSlot(entry) ? taskName : ServiceOf(taskName), StringComparison.OrdinalIgnoreCase);

    public static bool PortIncludes(string? portName, string taskName) =>
        !IsSlotPort(portName) || portName == PortNameOf(taskName);
}
