using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The volumes, folders and pushed images of one host, and the programs that write to the volumes.</summary>
internal sealed class HostStorage(DataScenario scenario, Host host)
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<string, DiskVolume> _volumes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, DiskVolume> _folders = [];

    /// <summary>The folders beside a path, by that path with their suffix: new files, and replaced ones.</summary>
    private readonly Dictionary<string, DiskVolume> _siblings = [];

    private readonly SortedDictionary<string, PushedImage> _images = new(StringComparer.Ordinal);
    private readonly HashSet<string> _rejectedImages = new(StringComparer.Ordinal);
    private readonly bool _isSlowToList = scenario.OneIn(3);
    private ImmutableArray<VolumeRemovalResult> _removals = [];
    private ImmutableArray<VolumeIdentityUpdate> _identities = [];

    public IReadOnlyDictionary<string, DiskVolume> Volumes => _volumes;

    public IEnumerable<DiskVolume> All => _volumes.Values.Concat(_folders.Values).Concat(_siblings.Values);

    /// <summary>By reference.</summary>
    public IReadOnlyDictionary<string, PushedImage> Images => _images;

    public NodeDescription AddTo(NodeDescription description) => description with
    {
        Runtime = "docker",
        Capabilities = Host.AllCapabilities,
        EngineLabels = StringMap.Empty.Add(PushedImage.SupportLabel, "1")
            .AddRange(_images.Values.Select(image => image.ToLabel())),
        Volumes = new()
        {
            Volumes =
            [
                .. _volumes.Values.Select(volume => volume.Entry)
                    .Where(entry => !VolumeInventory.IsAnonymous(entry.Name) || entry.Identity is not null),
            ],
            Removals = _removals,
        },
    };

    public DiskVolume? Find(VolumeReference reference) => reference.Place is { Folder: [_, ..] path } place
        ? place.Suffix.Length > 0 ? _siblings.GetValueOrDefault($"{path}{place.Suffix}.new") : FolderAt(EngineNames.NamespaceOf(place.Copy), path)
        : _volumes.TryGetValue(reference.EngineName, out var volume) && reference.Matches(volume.Entry) ? volume : null;

    /// <returns>null if another volume has the name</returns>
    public DiskVolume? Create(VolumeReference reference)
    {
        var space = EngineNames.NamespaceOf(reference.EngineName);
        var name = EngineNames.Of(space, reference.Place is null ? reference.Name : PathNames.OfHostPath(reference.Name));
        if (reference.Place is { Suffix: [_, ..] suffix })
            _siblings.TryAdd($"{reference.Name}{suffix}.new", new(host.Id, name, new() { Name = name }, scenario.Writes.NewContent()));
        else
            CreateIfMissing(name, reference.EngineName, reference.Id);
        return Find(reference);
    }

    /// <summary>Gives a folder the files that were written beside it.</summary>
    /// <returns>the error; empty on success</returns>
    public string Switch(VolumeReference reference)
    {
        var (aside, folder) = (reference.Name + reference.Place!.Suffix, FolderAt(EngineNames.NamespaceOf(reference.EngineName), reference.Name));
        if (Find(reference) is not { } fresh)
            return _siblings.ContainsKey(aside) ? "" : "the new files have vanished";
        if (IsMounted(folder))
            return "a container uses the folder";
        (folder.Content, fresh.Content) = (fresh.Content, folder.Content);
        _siblings.Remove($"{aside}.new");
        _siblings.Add(_siblings.ContainsKey(aside) ? $"{aside}-{scenario.Writes.NewContent().Origin}" : aside, fresh);
        scenario.Cluster.Trace(() => $"{folder} has replaced {fresh}");
        scenario.Count(Effect.FolderReplaced);
        return "";
    }

    public bool IsMounted(DiskVolume volume) => host.Runtime.Running.Any(one => VolumesOf(one).Contains(volume));

    public bool HasContainer(DiskVolume volume) => host.Runtime.Containers.Any(one => VolumesOf(one).Contains(volume));

    public DiskVolume[] VolumesOf(Container container) =>
    [
        .. container.Assignment.Template.Container.Mounts.Where(mount => !mount.ReadOnly)
            .Select(mount => mount.Type == MountType.Bind
                ? FolderAt(container.Assignment.Namespace, mount.Source)
                : _volumes.GetValueOrDefault(EngineNameOf(container.Assignment, mount)))
            .Append(container.ImageMount is { IsOwn: true } own ? own.Volume : null).OfType<DiskVolume>(),
    ];

    public PathReport Examine(string path) => PlainSpecs.Folders.Contains(path)
        ? new() { OnLocalDisk = true, HasAll = _folders.GetValueOrDefault(path)?.Content.LastWrite > 0 }
        : new() { OnLocalDisk = true, HasAll = host == scenario.Cluster.Hosts[0], HasMissing = host != scenario.Cluster.Hosts[0] };

    /// <exception cref="RuntimeException">the image or a volume is missing</exception>
    public void Prepare(Assignment task)
    {
        var image = task.Template.Container.Image;
        if (PushedReference.IsPushed(image) && !_images.ContainsKey(image))
            throw new RuntimeException(
                _rejectedImages.Remove(image) ? RuntimeFailure.Rejected : RuntimeFailure.Pending, $"no image {image}");
        if (task.RequiredVolumes.FirstOrDefault(volume => Find(volume) is null) is { } missing)
            throw EngineVolumes.Missing(missing, host.Id, _volumes.GetValueOrDefault(missing.EngineName)?.Entry);
        foreach (var mount in Specs.VolumeMountsOf(task.Template))
            CreateIfMissing(
                IsAtImagePath(task, mount) ? ImageVolumeOf(task) : Specs.VolumeOf(task.Namespace, task.ServiceName, mount, task.Slot),
                EngineNameOf(task, mount),
                mount.Volume?.Labels.GetValueOrDefault(LabelNames.VolumeId) ?? "");
    }

    /// <summary>The engine creates an anonymous volume at the image's <c>VOLUME</c> path, unless a mount is there.</summary>
    public void Created(Container container)
    {
        var task = container.Assignment;
        if (!PlainSpecs.HasImageVolume(task.ServiceName))
            return;
        var mount = task.Template.Container.Mounts.FirstOrDefault(one => IsAtImagePath(task, one));
        var name = mount is null ? scenario.Cluster.Random.GetHexString(64, lowercase: true) : EngineNameOf(task, mount);
        CreateIfMissing(ImageVolumeOf(task), name, id: "");
        var firstWrite = PlainSpecs.IsDatabase(task.ServiceName) ? FirstWrite.AtStart : scenario.Any(Enum.GetValues<FirstWrite>());
        container.ImageMount = new(_volumes[name], isOwn: mount is null, firstWrite);
    }

    public void KeepUnrecorded(TaskRecord task, Container container)
    {
        if (UnrecordedVolumes.MayExist(task) && UnrecordedVolumes.Of(task, container.Observe()).ToArray() is [_, ..] updates)
            Changed(updates);
    }

    /// <summary>The container's anonymous volume is deleted with it, unless the managers have recorded that volume.</summary>
    public void Removed(Container container)
    {
        if (container.ImageMount is not { IsOwn: true, Volume: { Entry.Identity: null } volume } || HasContainer(volume)
            || _identities.Any(update => update.Volume.EngineName == volume.Entry.Name) || !_volumes.Remove(volume.Entry.Name))
            return;
        scenario.Writes.Deleted(volume);
        if (container.Starts > 0)
            scenario.Count(Effect.ImageVolumeRenewed);
    }

    /// <summary>The program needs some time to become healthy, and writes until it stops.</summary>
    public void Started(Container container)
    {
        var start = container.Starts;
        scenario.Downtime.Started(container);
        container.Health = ContainerHealth.Starting;
        WhileRunning(scenario.Seconds(0, 6), () =>
        {
            if (container.Health == ContainerHealth.Starting)
                container.Health = ContainerHealth.Healthy;
            host.Agent?.Hint(container.TaskId);
        });
        if (VolumesOf(container) is not [_, ..] volumes)
            return;
        CountReuse(container, volumes);
        if (container.ImageMount is { } image)
        {
            scenario.ImageVolumes.Started(host, container, image.Volume);
            if (image.IsWriting)
                Poll(maxSeconds: 2);
            else if (image.FirstWrite == FirstWrite.Later)
                WhileRunning(scenario.Seconds(1, 90), () =>
                {
                    image.IsWriting = true;
                    Write(container, volumes);
                    Poll(maxSeconds: 10);
                });
        }
        KeepWriting();

        void KeepWriting()
        {
            Write(container, volumes);
            WhileRunning(WriteInterval, KeepWriting);
        }

        void Poll(int maxSeconds) => WhileRunning(scenario.Seconds(0, maxSeconds), () =>
        {
            container.ImageMount!.IsPolled = true;
            host.Agent?.Hint(container.TaskId);
        });

        void WhileRunning(TimeSpan delay, Action action) => scenario.Cluster.After(delay, () =>
        {
            if (container.Starts == start && host.Runtime.Running.Contains(container))
                action();
        });
    }

    /// <summary>A graceful stop writes once more.</summary>
    public void Stopping(Container container)
    {
        if (container.ImageMount is { FirstWrite: FirstWrite.AtStop } image)
        {
            image.IsWriting = true;
            if (image.Volume.Content.LastWrite == 0)
                scenario.Count(Effect.FirstWriteAtStop);
        }
        Write(container, VolumesOf(container));
        scenario.Downtime.Stopping(host, container);
    }

    public void Take(VolumeRemovalSet requests)
    {
        _identities = requests.Identities;
        _removals = [.. requests.Removals.Select(request =>
            _removals.FirstOrDefault(done => done.RemovalId == request.Id)
            ?? new VolumeRemovalResult { RemovalId = request.Id, Error = Remove(request.Volume) })];
        Changed();
    }

    /// <returns>false if a running container mounts the volume</returns>
    public bool TryDelete(DiskVolume volume)
    {
        if (IsMounted(volume))
            return false;
        foreach (var container in host.Runtime.Containers.Where(one => VolumesOf(one).Contains(volume)).ToArray())
            host.Runtime.Lose(container);
        _volumes.Remove(volume.Entry.Name);
        scenario.Writes.Deleted(volume);
        Changed();
        return true;
    }

    /// <summary>The engine refuses while a container has the volume. A user may delete an image's stale volume.</summary>
    public void DeleteByHand(DiskVolume volume)
    {
        if (PlainSpecs.IsImageVolume(volume.Name) && HasContainer(volume))
            return;
        foreach (var copy in scenario.State.VolumesOn(host.Id))
            if (copy.IsStale && copy.EngineName == volume.Entry.Name)
                scenario.ImageVolumes.Discarded(copy);
        TryDelete(volume);
    }

    public void Import(ImageStreamRequest request)
    {
        _images[request.Image] = new PushedImage(request.Image, request.TaggedAt, Size: 1, host.Description.Platform)
        {
            Signature = request.Signature,
        };
        Changed();
    }

    /// <summary>The leader has found no node to copy the image from.</summary>
    public void Reject(string image) => _rejectedImages.Add(image);

    public void PruneImages(IEnumerable<string> needed, TimeSpan minAge)
    {
        var used = host.Runtime.Containers.Select(container => container.Assignment.Template.Container.Image);
        foreach (var image in _images.Keys.Except(needed).Except(used).ToArray())
        {
            var pushedAt = DateTimeOffset.FromUnixTimeMilliseconds(_images[image].TaggedAt);
            if (scenario.Now - pushedAt < minAge)
                continue;
            scenario.InUse.ImageRemoved(image, pushedAt);
            _images.Remove(image);
        }
        Changed();
    }

    /// <summary>An anonymous volume that the managers require has no namespace prefix.</summary>
    private static string EngineNameOf(Assignment task, Mount mount) =>
        VolumeInventory.IsAnonymous(mount.Source) && task.RequiredVolumes.Any(volume => volume.EngineName == mount.Source)
            ? mount.Source
            : EngineNames.Of(task.Namespace, Specs.Expand(mount.Source, task.Slot));

    private static bool IsAtImagePath(Assignment task, Mount mount) =>
        PlainSpecs.HasImageVolume(task.ServiceName) && mount.Target == PlainSpecs.ImagePath;

    private static string ImageVolumeOf(Assignment task) => PlainSpecs.ImageVolumeOf(task.Namespace, task.ServiceName, task.Slot);

    private DiskVolume FolderAt(string space, string path)
    {
        var name = EngineNames.Of(space, PathNames.OfHostPath(path));
        if (!_folders.ContainsKey(path))
            _folders.Add(path, new(host.Id, name, new() { Name = name }, scenario.Writes.NewContent()));
        return _folders[path];
    }

    private void Write(Container container, DiskVolume[] volumes) => scenario.Writes.Write(
        container, container.ImageMount is { IsWriting: false } image ? Array.FindAll(volumes, one => one != image.Volume) : volumes);

    private void CountReuse(Container container, DiskVolume[] volumes)
    {
        if (volumes.Any(volume => _folders.ContainsValue(volume) && volume.Content.LastWrite > 0))
            scenario.Count(Effect.FolderReused);
        if (volumes.Any(volume => _volumes.ContainsValue(volume) && PathNames.IsHostPath(EngineNames.DisplayName(volume.Name))))
            scenario.Count(Effect.FolderMoved);
        if (container.Assignment is { ServiceName: PlainSpecs.Shop, Slot: > 1 })
            scenario.Count(Effect.ReplicasSharedVolume);
    }

    private void CreateIfMissing(string name, string engineName, string id)
    {
        if (_volumes.ContainsKey(engineName))
            return;
        var entry = new EngineVolume { Name = engineName, Id = id, IsLocal = true };
        _volumes.Add(engineName, new DiskVolume(host.Id, name, entry, scenario.Writes.NewContent()));
        scenario.Cluster.Trace(() => $"{_volumes[engineName]} is created");
        Changed();
    }

    /// <returns>the error; empty if the volume is gone</returns>
    private string Remove(VolumeReference reference)
    {
        if (reference.Place is { } place)
        {
            _siblings.Remove($"{place.Folder}{place.Suffix}.new");
            return "";
        }
        if (Find(reference with { Generation = long.MaxValue }) is not { } volume)
            return "";
        if (reference.HasBecomeCurrent(volume.Entry))
            return "it became the current copy";
        return TryDelete(volume) ? "" : "a container uses it";
    }

    private void Changed(params VolumeIdentityUpdate[] ofNode)
    {
        foreach (var update in _identities.Concat(ofNode))
            if (Find(update.Volume) is { } volume && update.Identity.MayOverwrite(volume.Entry.Identity))
                volume.Entry = volume.Entry with
                {
                    Identity = update.Identity,
                    Id = VolumeInventory.IsAnonymous(volume.Entry.Name) ? update.Identity.Id : volume.Entry.Id,
                };
        // A loaded engine lists its volumes so late that a move may end first.
        host.Agent?.After(
            scenario.Seconds(0, _isSlowToList ? 20 : 1), () => host.Agent.TrySay(new AgentDescription { Description = host.Description }));
    }
}
