using System.Net;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <param name="HasOwnVolumes">see <see cref="TaskVolumes"/></param>
internal readonly record struct CreatedContainer(string Id, bool HasOwnVolumes);

/// <summary>Creates a task's container, or adopts an existing one.</summary>
internal sealed partial class ContainerCreator(
    EngineClient client, ClusterId cluster, TimeProvider time, ILogger log, ImageStore? images)
{
    /// <summary>What an engine adds to the name of a plugin that was given without a tag.</summary>
    private const string PluginTag = ":latest";

    /// <summary>A busy disk or a volume plugin may be slow.</summary>
    private static readonly TimeSpan CreateTimeout = TimeSpan.FromSeconds(50);

    private readonly ImageFetcher _images = new(client, time, images);
    private readonly ImageConfigs _configs = new(client);
    private readonly SharedContainers _shared = new(client, cluster);
    private readonly NetworkConnector _networkConnector = new(client);
    private readonly VolumeSetup _volumeSetup = new(client);

    public EngineNetworks Networks { get; } = new(client, cluster, log);

    public EngineVolumes Volumes { get; } = new(client, cluster);

    public TaskVolumes TaskVolumes => field ??= new(client, cluster, Volumes);

    public LogRotation Logs { get; } = new(client, cluster);

    public VolumeSubpaths Subpaths { get; } = VolumeSubpaths.Of(cluster);

    /// <remarks>A pull may take long, so the volumes and shared containers are checked before and after it.</remarks>
    public async Task<CreatedContainer> CreateAsync(RuntimeTask task, CancellationToken ct)
    {
        var api = await client.NegotiateAsync(ct);
        task = await WithoutUndeclaredVolumesAsync(task, ct);
        var emulatesSubpaths = SubpathMounts.AreEmulated(task, api);
        var body = emulatesSubpaths
            ? SubpathMounts.Map(task, api, Subpaths.StagingDirectoryOf(task.Name))
            : ContainerMapper.Map(task, api);
        if (PushedReference.IsPushed(task.Container.Image)) // pushed to the nodes instead of a registry
            body.Image = PushedReference.EngineNameOf(task.Container.Image);
        await Volumes.RequireAsync(task, ct); // before the pull, because a waiting task retries often
        await PrepareImageAsync(task, body, ct);

        var sharedContainers = await _shared.FindAsync(task.Shared, ct); // the task shares their network or volumes
        ContainerMapper.AddShared(body.HostConfig!, sharedContainers);
        Dictionary<string, EndpointSettings> toConnect = [];
        if (!task.Networks.IsEmpty && !ContainerMapper.SharesNetwork(task))
            toConnect = ContainerMapper.AddNetworks(
                body, task.Networks, await Networks.CreateAsync(task.Networks, ct), api);

        var ownVolumes = await AddOwnVolumesAsync(task, body.HostConfig!, sharedContainers, ct); // may pull the image
        await Volumes.RequireAsync(task, ct); // again, after the pull
        await EngineSecurity.RequireSafeVolumesAsync(client, task, sharedContainers, ct);
        await NewMountLabel.AddAsync(client, _configs, task, body, ct);
        var volumes = await _volumeSetup.LocateAsync(task, ct);
        string id;
        try
        {
            id = await Subpaths.CreateAsync(
                task, volumes, emulatesSubpaths, () => CreateWithSharedAsync(task, body, sharedContainers, ct));
        }
        catch (RuntimeException e) when (e.Failure != RuntimeFailure.Unavailable)
        {
            await TaskVolumes.RemoveUnusedAsync(ownVolumes, ct);
            throw;
        }

        // The container exists, but has not started.
        if (TaskHostsFile.IsNeeded(task))
            TaskHostsFile.Write(task, body, id);
        // Checked again: another task may have created the volume while the image was pulled.
        await EngineSecurity.RequireSafeVolumesAsync(client, task, sharedContainers, ct);
        await VolumeSetup.ApplyAsync(task, volumes, ct);
        await EngineSecurity.ReportIgnoredProfilesAsync(client, task, ct);
        await Volumes.ReportIgnoredOptionsAsync(task, ct);
        await _networkConnector.ConnectAsync(id, toConnect, ct);
        return new(id, ownVolumes.Count > 0);
    }

    private async Task<List<string>> AddOwnVolumesAsync(
        RuntimeTask task, HostConfig host, IReadOnlyList<SharedContainer> shared, CancellationToken ct)
    {
        if (task.VolumeOwnerAt is null)
            return [];
        var inherited = shared.Where(source => source.Dependency.Volumes).SelectMany(source => source.Mounts)
            .Select(mount => mount.Destination ?? "");
        var declared = (await DeclaredVolumesAsync(task, ct)).Select(MountSources.Normalize);
        return TaskVolumes.AddTo(host, task, declared.Except(inherited.Select(MountSources.Normalize)));
    }

    /// <summary>See <see cref="StackLabels.IfDeclared"/>.</summary>
    private async Task<RuntimeTask> WithoutUndeclaredVolumesAsync(RuntimeTask task, CancellationToken ct)
    {
        if (!task.Container.Mounts.Any(IsConditional))
            return task;
        await Volumes.RequireAsync(task, ct); // before the pull, because a waiting task retries often
        var declared = (await ReadImageVolumesAsync(task, ct)).Select(MountSources.Normalize).ToList();
        var mounts = task.Container.Mounts.RemoveAll(mount => IsConditional(mount) && !declared.Exists(
            path => mount.Volume!.Labels[StackLabels.IfDeclared] == StackLabels.Exactly
                ? mount.Target == path
                : MountSources.IsWithin(mount.Target, path)));
        return task with
        {
            Container = task.Container with { Mounts = mounts },
            Pull = task.Pull == PullPolicy.Always ? PullPolicy.Missing : task.Pull, // the tag must not move again
        };

        static bool IsConditional(Core.Model.Mount mount) =>
            mount.Volume?.Labels.ContainsKey(StackLabels.IfDeclared) == true;
    }

    /// <inheritdoc cref="IContainerRuntime.ReadImageVolumesAsync"/>
    public async Task<ImmutableArray<string>> ReadImageVolumesAsync(RuntimeTask task, CancellationToken ct)
    {
        await _images.RefreshAsync(task, ct);
        return await DeclaredVolumesAsync(task, ct);
    }

    private async Task<ImmutableArray<string>> DeclaredVolumesAsync(RuntimeTask task, CancellationToken ct)
    {
        var reference = task.Container.Image;
        var image = await _configs.FindAsync(reference, engineName: null, ct)
            ?? await _configs.FindAsync(reference, await _images.FetchAsync(task, ct), ct);
        return image?.Volumes ?? throw RuntimeException.Pending($"the image {reference} was just removed");
    }

    /// <summary>Pulls the image if needed before the creation, and resolves the user that depends on it.</summary>
    private async Task PrepareImageAsync(RuntimeTask task, CreateContainerParameters body, CancellationToken ct)
    {
        if (!task.Shared.IsEmpty)
        {
            // A task that waits for a shared container retries often: pull a missing image now, but refresh it later.
            await _images.FetchAsync(task, ct);
            _ = await _shared.FindAsync(task.Shared, ct); // throws Pending until they run
        }
        await _images.RefreshAsync(task, ct); // pulls a present tag again if the pull policy is "always"
        if (ImageUser.IsNeeded(task) || VolumeSetup.IsNeeded(task))
            body.Image = await _images.FetchAsync(task, ct); // pull first, so that a failed pull creates no volume
        if (ImageUser.IsNeeded(task))
            body.User = ImageUser.Resolve(task, await client.RequestAsync(
                (docker, token) => docker.Images.InspectImageAsync(body.Image!, token), ct));
    }

    /// <summary>Releases the subpaths of containers that were removed externally.</summary>
    /// <param name="listed">may lack a container that was created just now</param>
    public async Task ReleaseLostSubpathsAsync(IEnumerable<string> listed, CancellationToken ct)
    {
        foreach (var id in Subpaths.ContainerIds.Except(listed, StringComparer.Ordinal))
            if (await client.FindContainerAsync(id, ct) is null)
                Subpaths.Release(id);
    }

    /// <summary>Engines report a just-removed shared container with various errors, so it is looked up again.</summary>
    private async Task<string> CreateWithSharedAsync(RuntimeTask task, CreateContainerParameters body,
        IReadOnlyList<SharedContainer> sharedContainers, CancellationToken ct)
    {
        try
        {
            return await CreateOrAdoptAsync(task, body, ct);
        }
        catch (RuntimeException e) when (sharedContainers.Count > 0 && e.Status() is not null)
        {
            var current = await _shared.FindAsync(task.Shared, ct);
            if (current.Select(source => source.Id).SequenceEqual(sharedContainers.Select(source => source.Id)))
                throw;
            throw RuntimeException.Pending(
                $"a container whose network or volumes this task shares was just replaced: {e.Message}", e);
        }
    }

    private async Task<string> CreateOrAdoptAsync(
        RuntimeTask task, CreateContainerParameters body, CancellationToken ct)
    {
        try
        {
            try
            {
                return await SendCreateAsync(body, ct);
            }
            catch (RuntimeException e) when (e.Status() == HttpStatusCode.NotFound) // the image is missing
            {
                body.Image = await _images.FetchAsync(task, ct);
                return await SendCreateAsync(body, ct);
            }
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.Conflict)
        {
            return await AdoptAsync(task, e, ct);
        }
    }

    private async Task<string> SendCreateAsync(CreateContainerParameters body, CancellationToken ct)
    {
        await Logs.ApplyAsync(body, ct);
        var created = await client.RequestAsync(
            (docker, token) => docker.Containers.CreateContainerAsync(body, token), CreateTimeout, ct);
        foreach (var warning in created.Warnings ?? [])
            LogWarning(body.Name!, warning);
        return created.ID;
    }

    private async Task<string> AdoptAsync(RuntimeTask task, RuntimeException conflict, CancellationToken ct)
    {
        if (await client.FindContainerAsync(task.Name, ct) is not { } existing) // the conflict had another cause
        {
            await CheckVolumeDriversAsync(task, conflict, ct);
            throw RuntimeException.Unavailable($"container {task.Name} is being removed: {conflict.Message}");
        }
        if (ObservationReader.Read(existing, cluster) is { } found && found.TaskId == task.TaskId)
            return found.ContainerId;
        throw RuntimeException.Rejected(
            $"the name {task.Name} is in use by a container that does not belong to this cluster (id {existing.ID}): "
            + "remove or rename that container");
    }

    /// <exception cref="RuntimeException">Rejected: a volume of that name exists with another driver</exception>
    private async Task CheckVolumeDriversAsync(RuntimeTask task, RuntimeException conflict, CancellationToken ct)
    {
        var mounts = task.Container.Mounts.RemoveAll(mount => mount.Volume?.Driver is not { Name.Length: > 0 });
        if (mounts.IsEmpty)
            return;
        var existing = await client.RequestAsync((docker, token) => docker.Volumes.ListAsync(token), ct);
        foreach (var (mount, volume) in mounts.Join(
            existing.Volumes ?? [], mount => mount.Source, volume => volume.Name, (mount, volume) => (mount, volume)))
        {
            var desired = mount.Volume!.Driver!.Name;
            if (volume.Driver != desired && volume.Driver != desired + PluginTag)
                throw RuntimeException.Rejected(
                    $"volume {volume.Name} already exists on this node with driver {volume.Driver}, not {desired}: "
                    + $"remove the volume or use another name ({conflict.Message})",
                    conflict);
        }
    }

    [LoggerMessage(LogLevel.Information, "Docker engine warning for container {Name}: {Warning}")]
    private partial void LogWarning(string name, string warning);
}
