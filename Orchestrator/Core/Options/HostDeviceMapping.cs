using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>A device of the host in a container: <c>HOST[:CONTAINER][:rwm]</c>.</summary>
public sealed record HostDeviceMapping(string Source, string Target, string Permissions)
{
    public const string Syntax = "/dev/NAME[:CONTAINER_PATH][:rwm]";

    private const string AllPermissions = "rwm";
    private const int MaxCount = 64;

    internal static OptionType<ImmutableArray<HostDeviceMapping>> ListType =>
        new("device", ParseList) { Empty = [], FlagKind = FlagKind.EditableList };

    /// <returns>null if the text is not valid</returns>
    public static HostDeviceMapping? Parse(string text)
    {
        HostDeviceMapping? device = text.Split(':') switch
        {
            [var source] => new(source, source, AllPermissions),
            [var source, ['/', ..] target] => new(source, target, AllPermissions),
            [var source, var permissions] => new(source, source, permissions),
            [var source, ['/', ..] target, var permissions] => new(source, target, permissions),
            _ => null,
        };
        if (device is not { Permissions.Length: > 0 } || !DevicePath.IsValid(device.Source))
            return null;
        var hasValidPermissions = device.Permissions.Intersect(AllPermissions).Count() == device.Permissions.Length;
        return hasValidPermissions && !text.Any(c => c == ',' || char.IsControl(c)) ? device : null;
    }

    private static ParsedValue<ImmutableArray<HostDeviceMapping>> ParseList(string text)
    {
        var items = text.Split(',', StringSplitOptions.TrimEntries);
        ImmutableArray<HostDeviceMapping> devices = [.. items.Select(Parse).OfType<HostDeviceMapping>()];
        if (devices.Length != items.Length)
            return new(devices, $"a comma-separated list of {Syntax}");
        if (devices.Length > MaxCount)
            return new(devices, $"at most {MaxCount} devices");
        if (devices.DistinctBy(device => device.Target).Count() != devices.Length)
            return new(devices, "each container path only once");
        return new(devices);
    }
}
