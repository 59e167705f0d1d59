using System.Net;
using System.Text.Json;
using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal sealed class EngineVolumes(EngineClient client, ClusterId cluster)
{
    private const int MaxIdLength = 16;

    /// <summary>Deleting a large directory takes long.</summary>
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromMinutes(10);

    private volatile ImmutableHashSet<string> _retained = [];
    private volatile ImmutableHashSet<string> _listed = [];

    /// <inheritdoc cref="IVolumeRuntime.RetainVolumes"/>
    public void Retain(IEnumerable<string> engineNames) => _retained = [.. engineNames];

    /// <summary>Whether the managers keep this anonymous volume for a replica.</summary>
    public bool IsRetained(string name, string? directory) =>
        _retained.Contains(name) || VolumeIdentityFile.Read(directory) is not null;

    /// <summary>Deletes an anonymous volume as the engine does with its container.</summary>
    public async Task RemoveIfUnusedAsync(string name, CancellationToken ct)
    {
        try
        {
            await client.RequestAsync(
                (docker, token) => docker.Volumes.RemoveAsync(name, false, token), RemovalTimeout, ct);
        }
        catch (RuntimeException e) when (e.Status() is HttpStatusCode.Conflict or HttpStatusCode.NotFound)
        {
            // Another container shares it, and deletes it later.
        }
    }

    /// <summary>Also makes the engine discover the volume plugins that started after it.</summary>
    public async Task<ImmutableArray<EngineVolume>> ListAsync(CancellationToken ct)
    {
        var listed = await client.RequestAsync((docker, token) => docker.Volumes.ListAsync(token), ct);
        var inventory = VolumeIdentityFile.ToInventory(
            (listed.Volumes ?? []).Select(ToEngineVolume).Where(volume => VolumeInventory.CanList(volume.Name)
                || (VolumeInventory.IsAnonymous(volume.Name) && volume.Identity is not null)));
        _listed = [.. inventory.Select(volume => volume.Name)];
        return inventory;
    }

    /// <summary>Volume and log drivers from <c>docker plugin install</c>, which the engine's info leaves out.</summary>
    public async Task<ImmutableArray<string>> ListManagedDriversAsync(CancellationToken ct)
    {
        await using var stream = await client.OpenAsync("plugins", ct);
        try
        {
            var plugins = await JsonSerializer.DeserializeAsync(stream, EngineJson.Default.ManagedPluginArray, ct);
            return [.. (plugins ?? []).Where(plugin => plugin.Enabled).SelectMany(plugin => plugin.Drivers())];
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            throw client.ConnectionLost(e);
        }
    }

    /// <summary>Checks that the task's volumes exist: the engine would silently create a missing one, empty.</summary>
    /// <exception cref="RuntimeException">Pending: a volume with the task's data is missing</exception>
    public async Task RequireAsync(RuntimeTask task, CancellationToken ct)
    {
        foreach (var volume in task.RequiredVolumes)
        {
            var found = await FindAsync(volume.EngineName, ct);
            if (!volume.Matches(found))
                throw Missing(volume, task.NodeId, found);
        }
    }

    internal static RuntimeException Missing(VolumeReference volume, NodeId node, EngineVolume? found) =>
        new(RuntimeFailure.Pending, MissingMessage(volume, node, found))
        {
            Details = new() { DeletedVolume = volume.IsSuperseded(found) ? "" : volume.EngineName },
        };

    private static string MissingMessage(VolumeReference volume, NodeId node, EngineVolume? found)
    {
        if (volume.IsSuperseded(found))
            return $"volume {volume.Name} was moved, restored or reset after the cluster backup was taken: "
                + volume.SupersededAdvice(node.Value);
        var arguments = volume.Name + Namespaces.Flag(EngineNames.NamespaceOf(volume.EngineName));
        return $"volume {EngineNames.DisplayName(volume.EngineName)} was "
            + $"{(found is null ? "deleted" : "deleted and created again")} on this node: "
            + $"restore a backup: swarmnet volume restore {arguments}; or, after restoring its data by hand: "
            + $"swarmnet volume reset --node {node} {arguments}; or {VolumeAdvice.StartEmpty(arguments)}";
    }

    public async Task ReportIgnoredOptionsAsync(RuntimeTask task, CancellationToken ct)
    {
        foreach (var mount in task.Container.Mounts)
        {
            if (mount is not { Source.Length: > 0, Volume.Driver: { } driver })
                continue;
            var desired = VolumeDrivers.Fingerprint(driver);
            if (desired != 0 && await FindAsync(mount.Source, ct) is { } found && found.Fingerprint != desired)
                task.Notify(VolumeDrivers.OptionsIgnored(EngineNames.DisplayName(mount.Source), "on this node"));
        }
    }

    public async Task<string?> LocateAsync(VolumeReference volume, CancellationToken ct) =>
        await client.FindVolumeAsync(volume.EngineName, ct) is { } found && volume.Matches(ToEngineVolume(found))
            ? DirectoryOf(found)
            : null;

    public async Task<string> CreateAsync(VolumeReference volume, CancellationToken ct)
    {
        var request = new Engine.VolumesCreateParameters
        {
            Name = volume.EngineName, Driver = "local",
            Labels = new Dictionary<string, string> { [LabelNames.VolumeId] = volume.Id },
        };
        // If the volume exists, the engine returns it, but omits its labels after an engine restart. So inspect it.
        var created = await client.RequestAsync((docker, token) => docker.Volumes.CreateAsync(request, token), ct);
        created = await client.FindVolumeAsync(volume.EngineName, ct) ?? created;
        return volume.Id.Length > 0 && ToEngineVolume(created).Id == volume.Id
            ? DirectoryOf(created)
            : throw RuntimeException.Rejected($"another Docker volume is already named {volume.EngineName}");
    }

    public async Task<string?> FindUserAsync(VolumeReference volume, CancellationToken ct)
    {
        var users = await client.QueryContainersAsync(
            new() { Filters = Filters.Of(("volume", [volume.EngineName])) }, ct);
        // A restore test mounts volumes read-only, and must not fail a backup or a move.
        return users.Where(user => ContainerLabels.Find(user.Labels, LabelNames.RestoreTest) is null)
            .Select(ObservationReader.NameOf).FirstOrDefault();
    }

    /// <inheritdoc cref="IVolumeRuntime.FindPathUserAsync"/>
    public async Task<string?> FindUserAsync(string[] paths, PathUsers users, CancellationToken ct) =>
        (await client.QueryContainersAsync(new(), ct))
        .Where(user => ContainerLabels.Find(user.Labels, LabelNames.RestoreTest) is null
            && (users.HasFlag(PathUsers.Tasks) || ObservationReader.Read(user, cluster) is null)
            && (user.Mounts ?? []).Any(mount => (mount.RW || users.HasFlag(PathUsers.Readers))
                && paths.Any(path => MountSources.IsWithin(MountSources.Normalize(mount.Source ?? ""), path))))
        .Select(ObservationReader.NameOf).FirstOrDefault();

    public async Task RemoveAsync(
        VolumeReference volume, Func<string, CancellationToken, Task> removeContainer, CancellationToken ct)
    {
        if (!volume.Matches(await FindAsync(volume.EngineName, ct)))
            return;
        var users = await client.QueryContainersAsync(
            new() { All = true, Filters = Filters.Of(("volume", [volume.EngineName])) }, ct);
        if (users.FirstOrDefault(user => ObservationReader.Read(user, cluster) is null) is { } foreign) // not a task
            throw RuntimeException.Rejected(
                $"container {ObservationReader.NameOf(foreign)} uses the volume; remove that container first");
        if (users.Any(user => ObservationReader.Read(user, cluster)!.State == ContainerState.Running))
            throw RuntimeException.Pending("a task that uses the volume is still stopping");
        foreach (var user in users)
            await removeContainer(user.ID, ct);
        await client.RequestAsync(
            (docker, token) => docker.Volumes.RemoveAsync(Uri.EscapeDataString(volume.EngineName), false, token),
            RemovalTimeout, ct);
    }

    public async Task WatchAsync(Action changed, CancellationToken ct)
    {
        await using var stream = await client.OpenAsync(
            $"events?filters={Filters.Write(("type", ["volume"]), ("event", ["create", "destroy"]))}", ct);
        try
        {
            await foreach (var message in JsonSerializer.DeserializeAsyncEnumerable(
                stream, EngineJson.Default.Message, topLevelValues: true, ct))
                if (VolumeInventory.CanList(message?.Actor?.ID) || _listed.Contains(message?.Actor?.ID ?? ""))
                    changed();
        }
        catch (Exception e) when (e is IOException or JsonException)
        {
            throw client.ConnectionLost(e);
        }
    }

    /// <summary>Rejects a volume with a device, because the engine mounts it only while a container uses it.</summary>
    private static string DirectoryOf(Engine.VolumeResponse volume)
    {
        if (volume.Driver != "local" || volume.Options?.ContainsKey("device") == true)
            throw RuntimeException.Rejected(
                $"Docker volume {volume.Name} has a driver or a device of its own, and is not a plain directory");
        if (!Directory.Exists(volume.Mountpoint))
            throw RuntimeException.Rejected(
                $"the daemon cannot access {volume.Mountpoint}: it must run as root on the Docker Engine's host");
        // An administrator may have moved the data to another disk. restic would save only the link.
        return Directory.ResolveLinkTarget(volume.Mountpoint, returnFinalTarget: true)?.FullName ?? volume.Mountpoint;
    }

    private async Task<EngineVolume?> FindAsync(string name, CancellationToken ct) =>
        await client.FindVolumeAsync(name, ct) is { } found ? ToEngineVolume(found) : null;

    private static EngineVolume ToEngineVolume(Engine.VolumeResponse volume)
    {
        var driver = new DriverConfig
        {
            Name = volume.Driver ?? "", Options = StringMap.Empty.AddRange(volume.Options ?? StringMap.Empty),
        };
        var identity = volume.Driver == "local" ? VolumeIdentityFile.Read(volume.Mountpoint) : null;
        // An anonymous volume cannot get a label afterwards, and no other volume can have its name by accident.
        var id = VolumeInventory.IsAnonymous(volume.Name)
            ? identity?.Id
            : ContainerLabels.Find(volume.Labels, LabelNames.VolumeId);
        return new EngineVolume
        {
            Name = volume.Name,
            Id = id is { Length: <= MaxIdLength } ? id : "",
            IsLocal = VolumeDrivers.IsLocal(driver),
            Fingerprint = VolumeDrivers.Fingerprint(driver),
            Identity = identity,
        };
    }
}

internal sealed record ManagedPlugin(string Name, bool Enabled, ManagedPluginConfig? Config = null)
{
    /// <summary>In the form of <see cref="NodeDescription.Plugins"/>.</summary>
    public IEnumerable<string> Drivers() => (Config?.Interface?.Types ?? []).Select(type => type?.Split('/')[0] switch
    {
        "docker.volumedriver" => $"Volume/{Name}",
        "docker.logdriver" => $"Log/{Name}",
        _ => null,
    }).OfType<string>();
}

internal sealed record ManagedPluginConfig(ManagedPluginInterface? Interface = null);

/// <param name="Types">such as <c>docker.logdriver/1.0</c></param>
internal sealed record ManagedPluginInterface(string?[]? Types = null);
