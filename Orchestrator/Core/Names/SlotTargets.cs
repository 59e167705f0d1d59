using System.Globalization;

namespace Orchestrator.Core.Names;

/// <summary>Targets one replica of a service by its slot number, which is like a StatefulSet ordinal.</summary>
/// <remarks>An entry names a backend: <c>db</c> for all tasks of that service, or <c>db.2</c> for one slot.</remarks>
public static class SlotTargets
{
    private const string PortPrefix = "swarmnet.slot=";

    public static string Entry(string service, int slot) =>
        string.Create(CultureInfo.InvariantCulture, $"{service}.{slot}");

    public static bool HasSlot(string entry) => entry.Contains('.');

    public static string ServiceOf(string entry) => entry.Split('.')[0];

    /// <summary>A published port targets a slot through its name: <c>swarmnet.slot=2</c>. Null for no slot.</summary>
    public static string? PortNameOf(string entry) => HasSlot(entry) ? PortPrefix + entry.Split('.')[1] : null;

    public static bool IsSlotPort(string? portName) =>
        portName is not null && portName.StartsWith(PortPrefix, StringComparison.Ordinal);

    public static bool Includes(string entry, string taskName) =>
        entry.Equals(HasSlot(entry) ? taskName : ServiceOf(taskName), StringComparison.OrdinalIgnoreCase);

    public static bool PortIncludes(string? portName, string taskName) =>
        !IsSlotPort(portName) || portName == PortNameOf(taskName);
}
