using Orchestrator.Control.Backups.RestoreTests;
using Orchestrator.Control.Images;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Secrets;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Makes one attempt to test a dump: starts an empty server on the first node that can spare the resources,
/// and has a <see cref="TestLoad"/> load the dump into it.</summary>
internal sealed class RestoreTester(BackupContext context, StateSnapshot state, TestedDump dump)
{
    private readonly TestPlacement _placement = new(state, dump);

    public async Task<TestResult> RunAsync(CancellationToken ct)
    {
        if (_placement.Obstacle() is { } obstacle)
            return new(TestOutcome.NotProven, obstacle);
        if (_placement.ResticNode() is not { } resticNode)
            return new(TestOutcome.Postponed, "the node with the repository is unavailable");
        List<string> reasons = [];
        foreach (var node in _placement.Nodes())
        {
            var result = await TryOnAsync(node, resticNode, ct);
            if (result.Outcome != TestOutcome.Postponed)
                return result;
            reasons.Add($"node {node.Description.Hostname}: {result.Message}");
        }
        var rejections = state.Nodes.Values.OrderBy(node => node.Id != dump.Source.NodeId)
            .Select(_placement.RejectionOf).OfType<string>();
        return new(TestOutcome.Postponed, string.Join("; ", reasons.Concat(rejections).Take(3)));
    }

    private async Task<TestResult> TryOnAsync(Node node, NodeId resticNode, CancellationToken ct)
    {
        var task = AssignmentFor(node);
        var files = ServiceFiles.Of(state, dump.Spec with { Template = task.Template }).DistinctBy(file => file.Id)
            .Select(SessionFiles.ContentOf).ToList();
        var request = new TestServerStreamRequest
        {
            Task = task, FileCount = files.Count, MinMemoryBytes = _placement.MinMemoryBytes,
            MaxMemoryBytes = _placement.UnreservedMemoryOf(node), MinDiskBytes = _placement.MinDiskBytes,
        };
        try
        {
            await using var server =
                new TestServerLink(await context.Streams.OpenAsync(node.Id, request, ct), files, context.Time);
            var target = dump.Source with { Id = task.TaskId, NodeId = node.Id };
            return await new TestLoad(context, state, dump, server) { Target = target, ResticNode = resticNode }
                .RunAsync(ct);
        }
        catch (Exception e) when (e is NodeStreamException or IOException)
        {
            return new(TestOutcome.Postponed, e.Message);
        }
    }

    private Assignment AssignmentFor(Node node)
    {
        var dataPaths = VolumeMounts.WithPaths(state, dump.Source).Where(use => !use.IsIndirect)
            .Where(use => SlotTemplates.Matches(dump.Backup.Volume, EngineNames.DisplayName(use.Name)))
            .Select(use => use.Mount.Target).ToList();
        var source = AssignmentBuilder.Of(dump.Source, TaskState.Running, state);
        var service = state.Service(dump.Source.ServiceId)!;
        return IsolatedTemplates.Of(source, dataPaths, new TaskId(context.Ids.Next()), node) with
        {
            RegistryAuth = PullCredentials.For(state, service, source.Template.Container.Image),
        };
    }
}
