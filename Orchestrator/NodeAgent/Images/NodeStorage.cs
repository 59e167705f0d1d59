using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Runtime.Processes;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Images;

/// <summary>A node's images and disks, which it reports to the managers as engine labels.</summary>
internal sealed class NodeStorage
{
    private List<MountedDisk> _volumeDisks = [];

    public NodeStorage(AgentContext agent, Func<IEnumerable<TaskRecord>> tasks)
    {
        Images = (agent.Runtime as DockerRuntime)?.Images;
        Disks = new DiskMonitor(agent.Options, () => [.. Images?.Directories ?? [], agent.Options.DataDirectory])
        {
            Volumes = () => _volumeDisks = MountedDisks.WithEarlier(
                [.. MountedDisks.Of(tasks())], _volumeDisks, tasks(), () => ProcFiles.TryRead("/proc/self/mountinfo")),
        };
    }

    /// <summary>Null for a runtime without images.</summary>
    public ImageStore? Images { get; }

    public DiskMonitor Disks { get; }

    public NodeDescription AddTo(NodeDescription description)
    {
        var labels = PushedImage.WithoutLabels(description.EngineLabels)
            .Remove(LabelNames.DiskPressure).Remove(LabelNames.DiskFull).Remove(LabelNames.VolumeDiskPressure);
        var disks = Disks.Current;
        if (disks.Pressure.Length > 0)
            labels = labels.Add(LabelNames.DiskPressure, disks.Pressure);
        if (disks.Full.Length > 0)
            labels = labels.Add(LabelNames.DiskFull, disks.Full);
        if (disks.VolumePressure.Length > 0)
            labels = labels.Add(LabelNames.VolumeDiskPressure, disks.VolumePressure);
        if (Images is not null)
            labels = labels.Add(PushedImage.SupportLabel, "true").Add(PeerImage.SupportLabel, "true")
                .SetItems(Images.Requested.Select(image => image.ToLabel()))
                .SetItems(Images.Pushed.Take(PushedImage.MaxReported).Select(image => image.ToLabel()));
        return description with { EngineLabels = labels };
    }
}
