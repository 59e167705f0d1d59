namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Creates missing bind sources, but only on this host: on others, a moved task would start empty.</summary>
internal static class BindFolders
{
    public static async Task CreateAsync(Invocation run, ImmutableArray<string> folders, CancellationToken ct)
    {
        var missing = folders.RemoveAll(folder => run.Context.PathExists(folder));
        if (missing.IsEmpty || !await RunsTasksAsync(run, ct))
            return;
        foreach (var folder in missing)
            try
            {
                run.Context.CreateFolder(folder);
                run.Error.WriteLine($"Created directory {folder} on this host");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                run.Error.WriteLine($"Warning: cannot create {folder}, the source of a bind mount: {e.Message}");
            }
    }

    private static async Task<bool> RunsTasksAsync(Invocation run, CancellationToken ct) =>
        run.Address.SocketPath is not null
        && (await NameSearch.NodeAsync(run, NameSearch.Self, ct)).Spec.Availability != "drain";
}
