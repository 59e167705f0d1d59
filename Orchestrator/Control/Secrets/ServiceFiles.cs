using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Secrets;

/// <summary>The secrets and configs that a service references. Pure.</summary>
public static class ServiceFiles
{
    public static IEnumerable<Service> UsersOf(StateSnapshot state, SecretOrConfig file) =>
        state.IndexEntries.StartingWith(IndexKey.OnFile(file.Id)).Select(entry => state.Services[entry.Value]);

    public static ServiceSpec MapReferences(ServiceSpec spec, Func<FileReference, FileReference> change) =>
        Replaced(spec, references => [.. references.Select(change)]);

    public static ServiceSpec WithoutReferences(ServiceSpec spec) => Replaced(spec, _ => []);

    private static ServiceSpec Replaced(
        ServiceSpec spec, Func<ImmutableArray<FileReference>, ImmutableArray<FileReference>> change) =>
        !spec.Template.UsesFiles() ? spec : spec with
        {
            Template = spec.Template.MapContainers(container => container with
            {
                Secrets = change(container.Secrets), Configs = change(container.Configs),
            }),
        };

    public static IEnumerable<SecretOrConfig> Of(StateSnapshot state, ServiceSpec spec) =>
        Resolve(spec.Template.AllSecrets(), state.Secrets)
            .Concat(Resolve(spec.Template.AllConfigs(), state.Configs)).OfType<SecretOrConfig>();

    /// <summary>Both the ID and the name of each reference must match.</summary>
    /// <returns>a user-facing error that lists the missing ones; null if all exist</returns>
    public static string? ProblemOf(StateSnapshot state, ServiceSpec spec) =>
        ProblemOf("secret", spec.Template.AllSecrets(), state.Secrets)
        ?? ProblemOf("config", spec.Template.AllConfigs(), state.Configs);

    private static string? ProblemOf<T>(string kind, ImmutableArray<FileReference> named, SortedMap<T> table)
        where T : SecretOrConfig
    {
        if (named.IsEmpty)
            return null;
        var missing = named.Zip(Resolve(named, table)).Where(pair => pair.First.Name != pair.Second?.Name)
            .Select(pair => pair.First.Name).Distinct().ToArray();
        return missing.Length == 0
            ? null
            : $"{kind}{(missing.Length == 1 ? "" : "s")} not found: {string.Join(", ", missing)}";
    }

    private static IEnumerable<SecretOrConfig?> Resolve<T>(
        ImmutableArray<FileReference> named, SortedMap<T> table) where T : SecretOrConfig =>
        named.Select(reference => table.GetValueOrDefault(reference.Id.Value));
}
