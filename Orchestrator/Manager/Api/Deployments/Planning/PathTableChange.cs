using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Volumes.Paths;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Limits a path table to what the caller may record. Later deployments mount the data that it names, so a
/// role that only creates services must not affect the paths of existing ones. Pure.</summary>
internal static class PathTableChange
{
    /// <returns>null if the table stays as it is</returns>
    public static PathTableDto? Of(StackChanges changes)
    {
        var (table, caller) = (changes.Document.PathTable, changes.Manager.Caller);
        if (table is null || caller.Has(new(Verb.Update, "service")))
            return table;
        if (!caller.Has(new(Verb.Create, "service")) || changes.Services.TrueForAll(one => one.Stored is not null))
            return null;
        var stored = PathTableEndpoints.PathsOf(changes.State, changes.Stack);
        if (stored.Count == 0 && changes.Deployed.Count == 0)
            return table;
        var known = stored.SelectMany(entry => new[] { entry.Path, entry.VolumePath })
            .Concat(changes.Deployed.SelectMany(service => service.Spec.Template.AllMounts())
                .Select(mount => PathNames.DecodeFolderOrFile(changes.Stack, mount.Source) ?? ""))
            .Where(path => path != "").Select(WithoutDots).ToList();
        // An entry with a real source would also claim whichever path another checkout has there.
        var added = (table.Paths ?? []).Where(entry => entry.VolumePath == entry.Path
                && !known.Exists(path => PathNames.Overlap(path, WithoutDots(entry.Path))))
            .Select(entry => entry with { Source = "/dev/null" }).ToList();
        return added.Count == 0 ? null : new() { Paths = [.. stored, .. added] };
    }

    /// <summary>After a move of the Compose file, a path differs in its leading dots.</summary>
    private static string WithoutDots(string path) => $"./{path.TrimStart('.', '/')}";
}
