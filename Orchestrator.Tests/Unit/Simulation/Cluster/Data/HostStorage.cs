using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The volumes and pushed images of one host, and the programs that write to the volumes.</summary>
internal sealed class HostStorage(DataScenario scenario, Host host)
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<string, DiskVolume> _volumes = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, PushedImage> _images = new(StringComparer.Ordinal);
    private readonly HashSet<string> _rejectedImages = new(StringComparer.Ordinal);
    private ImmutableArray<VolumeRemovalResult> _removals = [];
    private ImmutableArray<VolumeIdentityUpdate> _identities = [];

    public IReadOnlyDictionary<string, DiskVolume> Volumes => _volumes;

    /// <summary>By reference.</summary>
    public IReadOnlyDictionary<string, PushedImage> Images => _images;

    public NodeDescription AddTo(NodeDescription description) => description with
    {
        Runtime = "docker",
        Capabilities = Host.AllCapabilities,
        EngineLabels = StringMap.Empty.Add(PushedImage.SupportLabel, "1")
            .AddRange(_images.Values.Select(image => image.ToLabel())),
        Volumes = new() { Volumes = [.. _volumes.Values.Select(volume => volume.Entry)], Removals = _removals },
    };

    public DiskVolume? Find(VolumeReference reference) =>
        _volumes.TryGetValue(reference.EngineName, out var volume) && reference.Matches(volume.Entry) ? volume : null;

    /// <returns>null if another volume has the name</returns>
    public DiskVolume? Create(VolumeReference reference)
    {
        var name = EngineNames.Of(EngineNames.NamespaceOf(reference.EngineName), reference.Name);
        CreateIfMissing(name, reference.EngineName, reference.Id);
        return Find(reference);
    }

    public bool IsMounted(DiskVolume volume) => host.Runtime.Running.Any(one => VolumesOf(one).Contains(volume));

    public DiskVolume[] VolumesOf(Container container) =>
    [
        .. Specs.VolumeMountsOf(container.Assignment.Template)
            .Select(mount => _volumes.GetValueOrDefault(EngineNameOf(container.Assignment, mount)))
            .OfType<DiskVolume>(),
    ];

    /// <exception cref="RuntimeException">the image or a volume is missing</exception>
    public void Prepare(Assignment task)
    {
        var image = task.Template.Container.Image;
        if (PushedReference.IsPushed(image) && !_images.ContainsKey(image))
            throw new RuntimeException(
                _rejectedImages.Remove(image) ? RuntimeFailure.Rejected : RuntimeFailure.Pending, $"no image {image}");
        if (task.RequiredVolumes.FirstOrDefault(volume => Find(volume) is null) is { } missing)
            throw new RuntimeException(RuntimeFailure.Pending, $"volume {missing.EngineName} is missing");
        foreach (var mount in Specs.VolumeMountsOf(task.Template))
            CreateIfMissing(
                Specs.VolumeOf(task.Namespace, task.ServiceName, mount, task.Slot), EngineNameOf(task, mount),
                mount.Volume?.Labels.GetValueOrDefault(LabelNames.VolumeId) ?? "");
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
        if (VolumesOf(container) is [_, ..] volumes)
            Write(volumes);

        void Write(DiskVolume[] mounted)
        {
            scenario.Writes.Write(container, mounted);
            WhileRunning(WriteInterval, () => Write(mounted));
        }

        void WhileRunning(TimeSpan delay, Action action) => scenario.Cluster.After(delay, () =>
        {
            if (container.Starts == start && host.Runtime.Running.Contains(container))
                action();
        });
    }

    /// <summary>A graceful stop writes once more.</summary>
    public void Stopping(Container container)
    {
        scenario.Writes.Write(container, VolumesOf(container));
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

    private static string EngineNameOf(Assignment task, Mount mount) =>
        EngineNames.Of(task.Namespace, Specs.Expand(mount.Source, task.Slot));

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
        if (Find(reference with { Generation = long.MaxValue }) is not { } volume)
            return "";
        if (reference.HasBecomeCurrent(volume.Entry))
            return "it became the current copy";
        return TryDelete(volume) ? "" : "a container uses it";
    }

    private void Changed()
    {
        foreach (var update in _identities)
            if (Find(update.Volume) is { } volume && update.Identity.MayOverwrite(volume.Entry.Identity))
                volume.Entry = volume.Entry with { Identity = update.Identity };
        host.Agent?.After(
            scenario.Seconds(0, 1), () => host.Agent.TrySay(new AgentDescription { Description = host.Description }));
    }
}
