using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Finds the folders of nodes that a stack's project paths have had so far. Pure.</summary>
internal static class EarlierFolders
{
    /// <returns>each with the project path as its name; those that are mounted come first</returns>
    public static List<BoundPathDto> Of(StackPlan plan, ProjectStateDto project)
    {
        var specs = project.Services.Select(service => service.Spec).ToList();
        var names = specs.Concat(plan.Services.Select(service => service.Spec)).Select(spec => spec.Name).ToList();
        var records = project.Paths.Paths.Where(path => names.Contains(path.Service)).ToList();
        var mounted =
            from spec in specs
            from mount in spec.Mounts()
            where mount is { Type: "bind", Source: not null }
            let source = StackPaths.Normalize(mount.Source!)
            let record = records.Find(path => path.Source == source)
            select (record is { Confirmed: true } ? record : new()) with
            {
                Service = spec.Name!, Source = source, Writable = !mount.ReadOnly,
                Name = NameOf(plan, source, record?.Name ?? ""),
            };
        // The read-only folders of a removed service have no data.
        var removed = records.Where(path => path is { Confirmed: true, Writable: true } or { Volume: not null });
        return [.. mounted.Concat(removed).Where(path => path.Name.Length > 0)];
    }

    /// <param name="recorded">the name in the folder's record; empty without one</param>
    private static string NameOf(StackPlan plan, string source, string recorded)
    {
        if (plan.Services.SelectMany(service => service.Spec.Mounts())
            .FirstOrDefault(mount => mount.Source?.TrimEnd('/') == source) is { } same)
            return plan.ProjectPaths.GetValueOrDefault(same.Source!, "");
        var isOfThisCheckout = recorded.Length > 0
            ? StackPaths.Normalize(Path.Join(plan.Folder, recorded)) == source
            : MountSources.IsWithin(source, plan.Folder);
        if (isOfThisCheckout || plan.ProjectPaths.ContainsValue(recorded))
            return recorded;
        // Docker's client has sent the path in its absolute form, or the Compose file has moved in another checkout.
        return plan.ProjectPaths.Where(pair => recorded.Length == 0 || EndsWith(pair.Key, recorded))
            .SelectMany(pair => PathNames.WithParents(pair.Value))
            .Where(path => EndsWith(source, path)).MaxBy(path => path.Length) ?? recorded;
    }

    private static bool EndsWith(string source, string path) => StackPaths.Normalize(path.TrimStart('~')) is var end
        && StackPaths.Normalize(source).EndsWith(end, StringComparison.Ordinal);
}
