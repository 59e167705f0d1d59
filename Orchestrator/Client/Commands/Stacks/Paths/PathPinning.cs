using Orchestrator.Client.Commands.Volumes;

namespace Orchestrator.Client.Commands.Stacks.Paths;

/// <summary>Prepares a stack's project paths before any of its tasks starts. The managers pin each service to the node
/// that has its data, which the API calls "binding" the paths. Missing folders are then created on this host.</summary>
internal sealed class PathPinning(Invocation cli, NamespaceDeploy ns)
{
    private bool _isPrepared;

    private StackChanges Changes => ns.Changes;

    /// <returns>null if there is nothing to pin</returns>
    public PathBindRequestDto? RequestBody()
    {
        var paths = Changes.ProjectPaths.RemoveRange(Changes.ProjectPaths.Keys.Where(cli.Context.IsOnSharedFileSystem));
        if (paths.IsEmpty)
            return null;
        return new PathBindRequestDto
        {
            Services = [.. Changes.Services.Select(change => change.Desired)],
            Paths = paths,
            Local = StackPaths.IsOnDaemonHost(cli, Changes.Folder),
            Hostname = cli.Context.SshDestination().Split('@')[^1],
        };
    }

    /// <summary>For requests that are sent one by one. Only the first call has an effect.</summary>
    public Task SendAndPrepareAsync(CancellationToken ct) =>
        PrepareOnceAsync(body => cli.Api.BindPathsAsync(body, ct), ct);

    /// <summary>For a batch: sends nothing, because the batch's dry run has already chosen the nodes.</summary>
    /// <param name="request">null only if there is nothing to pin, and then it is not read</param>
    public Task PrepareFromDryRunAsync(StackRequest? request, CancellationToken ct) =>
        PrepareOnceAsync(_ => Task.FromResult(DeploymentBatch.ResultOf(request!).Paths!), ct);

    /// <summary>Call this if the batch was not submitted after all, so that its dry run has pinned nothing.</summary>
    public void Reset() => _isPrepared = false;

    private async Task PrepareOnceAsync(Func<PathBindRequestDto, Task<BoundPathsDto>> pin, CancellationToken ct)
    {
        if (_isPrepared)
            return;
        _isPrepared = true;
        var folders = Changes.NewFolders;
        if (RequestBody() is { } body && await TryPinAsync(body, pin) is { } pins)
        {
            var remotePaths = RemotePaths(body, pins);
            Report(pins, remotePaths);
            var onOtherNodes = remotePaths.Where(path => !StackPaths.IsBoundToManager(path))
                .Select(path => path.Source).ToHashSet();
            folders = folders.RemoveAll(folder => onOtherNodes.Contains(StackPaths.Normalize(folder)));
        }
        await BindFolders.CreateAsync(cli, folders, ct);
    }

    /// <returns>null if no service changes, or pinning is forbidden</returns>
    private async Task<BoundPathsDto?> TryPinAsync(
        PathBindRequestDto body, Func<PathBindRequestDto, Task<BoundPathsDto>> pin)
    {
        if (!Changes.Services.Any(change => change.IsChange))
        {
            if (cli.Address.SocketPath is null)
                cli.Error.WriteLine("Warning: local changes to these paths are not deployed, because tasks mount them "
                    + $"from their nodes: {string.Join(", ", body.Paths!.Values)}");
            return null;
        }
        try
        {
            return await pin(body);
        }
        catch (CliException e) when (e.Status == 403)
        {
            var first = body.Paths!.Keys.First();
            cli.Error.WriteLine($"Warning: {first} is not bound to a node, so a task may start on a node "
                + $"without its data: {e.Message}. Use a placement constraint.");
            return null;
        }
    }

    /// <summary>The project paths whose tasks do not see the files on the CLI's host.</summary>
    private static List<BoundPathDto> RemotePaths(PathBindRequestDto body, BoundPathsDto pins)
    {
        var remoteSources = body.Paths!.Keys.Select(StackPaths.Normalize).ToHashSet();
        if (body.Local) // the CLI runs on the manager's host, so the tasks on that manager do see its files
            remoteSources.ExceptWith(pins.Paths.Where(StackPaths.IsBoundToManager).Select(path => path.Source));
        return pins.Paths.Where(path => remoteSources.Contains(path.Source)).ToList();
    }

    private void Report(BoundPathsDto pins, List<BoundPathDto> remotePaths)
    {
        cli.Warn(pins.Warnings);
        foreach (var node in remotePaths.DistinctBy(path => (path.Node, path.Source)).GroupBy(path => path.Node))
            cli.Error.WriteLine($"Warning: these bind mounts use the files on node {node.Key}, and nothing is copied "
                + $"from this host: {string.Join(", ", node.Select(path => path.Source))}");
    }
}
