using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Translates a namespace's Kubernetes objects, both stored and newly applied, into a stack. Pure.</summary>
/// <param name="Invalid">by origin (<c>Kind/name</c>), the first error of each stored object that was left out</param>
internal sealed record AppliedPlan(
    StackPlan Stack, QuotaDto? Quota, ImmutableDictionary<string, ComposeProblem> Invalid)
{
    /// <summary>
    /// Translates the objects, and retries without the stored objects that caused errors. A stored object can become
    /// invalid after an interrupted command or an upgrade, and must not block changes to other objects.
    /// </summary>
    /// <param name="input">has the objects that the command applies</param>
    /// <param name="maySkip">whether the object with this origin may be left out</param>
    /// <exception cref="ComposeException">errors in the other objects</exception>
    public static AppliedPlan Of(ManifestInput input, IEnumerable<StoredObject> stored, Func<string, bool> maySkip)
    {
        var objects = stored.ToDictionary(obj => obj.Source.Path, StringComparer.Ordinal);
        var parsed = new Dictionary<string, Manifest>(StringComparer.Ordinal);
        var invalid = ImmutableDictionary.CreateBuilder<string, ComposeProblem>(StringComparer.Ordinal);
        while (true)
            try
            {
                foreach (var (path, obj) in objects.Where(pair => !parsed.ContainsKey(pair.Key)))
                    parsed[path] = obj.Read();
                return Translate(input, objects.Keys.Select(path => parsed[path]), invalid.ToImmutable());
            }
            catch (ComposeException e)
            {
                var countBefore = invalid.Count;
                foreach (var error in e.Problems.Where(problem => problem.IsError))
                    if (objects.GetValueOrDefault(error.Location.Source.Path) is { } obj && maySkip(obj.Origin))
                    {
                        objects.Remove(obj.Source.Path);
                        invalid[obj.Origin] = error;
                    }
                if (invalid.Count == countBefore)
                    throw;
            }
    }

    private static AppliedPlan Translate(
        ManifestInput input, IEnumerable<Manifest> stored, ImmutableDictionary<string, ComposeProblem> invalid)
    {
        // Sorted, so that a translation does not depend on which objects were applied last.
        var all = stored.Concat(input.Manifests).OrderBy(obj => KubeName.Of(obj).Origin, StringComparer.Ordinal);
        input = input with { Manifests = [.. all] };
        var plan = input.Manifests.IsEmpty ? new ManifestPlan([], []) : ManifestPlanner.Plan(input);
        var nsPlan = plan.Namespaces.FirstOrDefault(obj => obj.Namespace == input.Namespace);
        var stack = nsPlan?.Stack ?? new StackPlan
        {
            Name = StackNames.Applied, Services = [], Networks = [], Secrets = [], Configs = [], Warnings = [],
        };
        return new(stack with { Warnings = plan.Warnings }, nsPlan?.Quota, invalid);
    }
}
