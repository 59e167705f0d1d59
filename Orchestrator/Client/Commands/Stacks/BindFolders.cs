namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Creates missing bind sources, but only on this host: on others, a moved task would start empty.</summary>
internal static class BindFolders
{
    public static async Task CreateAsync(Invocation cli, ImmutableArray<string> folders, CancellationToken ct)
    {
        var missing = folders.RemoveAll(folder => cli.Context.PathExists(folder));
        if (missing.IsEmpty || !await RunsTasksAsync(cli, ct))
            return;
        foreach (var folder in missing)
            try
            {
                cli.Context.CreateFolder(folder);
                cli.Error.WriteLine($"Created directory {folder} on this host");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                cli.Error.WriteLine($"Warning: cannot create {folder}, the source of a bind mount: {e.Message}");
            }
    }

    private static async Task<bool> RunsTasksAsync(Invocation cli, CancellationToken ct) =>
        cli.Address.SocketPath is not null
        && (await NameSearch.NodeAsync(cli, NameSearch.Self, ct)).Spec.Availability != "drain";
}
