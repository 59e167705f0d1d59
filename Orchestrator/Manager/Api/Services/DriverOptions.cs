using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Hides the options of volume and log drivers wherever <see cref="VariableValues"/> are hidden. Each driver
/// names its credentials differently, so only the options that are known to have none stay. Pure.</summary>
internal static class DriverOptions
{
    private static readonly string[] Harmless =
        ["type", "size", "max-size", "max-file", "compress", "mode", "max-buffer-size", "tag", "labels"];

    private static readonly string[] HarmlessMountOptions =
    [
        "addr", "bind", "rbind", "ro", "rw", "size", "uid", "gid", "mode", "vers", "nfsvers", "soft", "hard", "nolock",
        "noatime",
    ];

    public static string Hide(string name, string value) => name switch
    {
        "device" when !value.AsSpan().ContainsAny("@?=") => value,
        // As a whole, because a password may contain commas.
        "o" when value.Split(',').All(item => HarmlessMountOptions.Contains(item.Split('=')[0])) => value,
        _ => Harmless.Contains(name) ? value : HiddenValues.Placeholder,
    };

    public static DriverConfig? Hide(DriverConfig? driver) => driver is null or { Name: PodNames.ScratchDriver }
        ? driver
        : driver with
        {
            Options = StringMap.Empty.AddRange(
                driver.Options.Select(pair => KeyValuePair.Create(pair.Key, Hide(pair.Key, pair.Value)))),
        };

    public static Mount Hide(Mount mount) =>
        mount.Volume is { } volume ? mount with { Volume = volume with { Driver = Hide(volume.Driver) } } : mount;

    /// <summary>For Docker's JSON of services, tasks, containers and volumes.</summary>
    public static void HideIn(JsonNode? node)
    {
        foreach (var item in node.Items())
            HideIn(item);
        foreach (var (name, value) in node.Members())
            if (name is "DriverConfig" or "LogDriver" or "LogConfig")
            {
                if (value.Text("Name") != PodNames.ScratchDriver)
                    HideValues(value.Field("Options") ?? value.Field("Config"));
            }
            else if (name == "Options" && node.Field("Mountpoint") is not null)
                HideValues(value);
            else if (name != "Labels")
                HideIn(value);
    }

    /// <summary>Keeps a spec that was read without values from replacing a credential with the placeholder.</summary>
    /// <exception cref="ApiException">an option has the placeholder</exception>
    public static void RejectHidden(TaskTemplate template)
    {
        var drivers = template.AllMounts().Select(mount => mount.Volume?.Driver).Append(template.LogDriver);
        foreach (var (name, value) in drivers.SelectMany(driver => driver?.Options ?? StringMap.Empty))
            if (value == HiddenValues.Placeholder)
                throw ApiException.Bad($"the driver option {name} has the placeholder {value} instead of its value: "
                    + "state the value, or read the original as a user who may update it");
    }

    /// <summary>Replaces placeholders with the stored values. The body is not validated yet.</summary>
    public static void Restore(DriverDto? sent, DriverConfig? stored)
    {
        if (sent?.Options is { } options && stored is not null)
            sent.Options = options.ToDictionary(pair => pair.Key, pair =>
                pair.Value == HiddenValues.Placeholder ? stored.Options.GetValueOrDefault(pair.Key, "") : pair.Value);
    }

    private static void HideValues(JsonNode? options)
    {
        foreach (var (name, value) in options.Members())
            options![name] = Hide(name, value.Text());
    }
}
