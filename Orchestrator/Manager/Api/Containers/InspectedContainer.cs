using System.Text.Json.Nodes;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Reads an engine's inspect response, so that a container can be compared with a service. Pure.</summary>
internal static class InspectedContainer
{
    /// <summary>Omits what the engine has copied from the image, as a service's spec does.</summary>
    /// <returns>the image, command, variables and mounts; volumes have their names in the engine</returns>
    public static ContainerSpec SpecOf(JsonNode container, JsonNode? image)
    {
        var (config, defaults) = (container.Field("Config"), image.Field("Config"));
        // The container may name its image by ID, or by a tag that does not show what it runs.
        string[] names = [config.Text("Image"), .. image.Texts("RepoTags"), .. image.Texts("RepoDigests")];
        return new()
        {
            Image = names.FirstOrDefault(name => DatabaseImages.KindOf(name) != DatabaseKind.None, names[0]),
            Command = Overridden("Entrypoint"),
            Args = Overridden("Cmd"),
            Env = [.. config.Texts("Env").Except(defaults.Texts("Env"))],
            Mounts = [.. MountsOf(container)],
        };

        ImmutableArray<string> Overridden(string field) =>
            config.Texts(field).SequenceEqual(defaults.Texts(field)) ? [] : config.Texts(field);
    }

    /// <summary>Includes the mounts of <c>--volumes-from</c>, but no anonymous volumes.</summary>
    private static IEnumerable<Mount> MountsOf(JsonNode container) =>
        from mount in container.Field("Mounts").Items()
        where mount.Text("Type") is "bind" or "volume" && !VolumeInventory.IsAnonymous(mount.Text("Name"))
        let isBind = mount.Text("Type") == "bind"
        let requested = container.Field("HostConfig").Field("Mounts").Items()
            .FirstOrDefault(request => request.Text("Target").TrimEnd('/') == mount.Text("Destination"))
        select new Mount
        {
            Type = isBind ? MountType.Bind : MountType.Volume,
            Source = mount.Text(isBind ? "Source" : "Name"),
            Target = mount.Text("Destination"),
            ReadOnly = !mount.IsTrue("RW"),
            Volume = new() { Subpath = requested.Field("VolumeOptions").Text("Subpath") },
        };
}
