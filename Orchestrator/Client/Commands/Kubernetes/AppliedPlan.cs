using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The translation of a namespace's applied objects. Pure.</summary>
/// <param name="Invalid">by origin, the first error of each stored object that was left out</param>
internal sealed record AppliedPlan(
    StackPlan Stack, QuotaDto? Quota, ImmutableDictionary<string, ComposeProblem> Invalid)
{
    /// <summary>
    /// A stored object can be invalid by itself, after an interrupted command or an upgrade. That must not block
    /// changes to other objects, so it can be left out.
    /// </summary>
    /// <param name="mayLeaveOut">by origin</param>
    /// <exception cref="ComposeException">errors in the other objects</exception>
    public static AppliedPlan Of(
        string space, IEnumerable<StoredObject> stored, IReadOnlyList<Manifest> given, Func<string, bool> mayLeaveOut,
        IReadOnlyList<ExistingObject> existing, GatewayPortsDto gateway)
    {
        var objects = stored.ToDictionary(one => one.Source.Path, StringComparer.Ordinal);
        var read = new Dictionary<string, Manifest>(StringComparer.Ordinal);
        var invalid = ImmutableDictionary.CreateBuilder<string, ComposeProblem>(StringComparer.Ordinal);
        while (true)
            try
            {
                foreach (var (path, one) in objects.Where(pair => !read.ContainsKey(pair.Key)))
                    read[path] = one.Read();
                return Translate(space, objects.Keys.Select(path => read[path]).Concat(given), existing, gateway)
                    with { Invalid = invalid.ToImmutable() };
            }
            catch (ComposeException e)
            {
                var count = invalid.Count;
                foreach (var error in e.Problems.Where(problem => problem.IsError))
                    if (objects.GetValueOrDefault(error.Place.Source.Path) is { } one && mayLeaveOut(one.Origin))
                    {
                        objects.Remove(one.Source.Path);
                        invalid[one.Origin] = error;
                    }
                if (invalid.Count == count)
                    throw;
            }
    }

    private static AppliedPlan Translate(
        string space, IEnumerable<Manifest> manifests, IReadOnlyList<ExistingObject> existing, GatewayPortsDto gateway)
    {
        var input = new ManifestInput
        {
            Stack = StackNames.Applied,
            Namespace = space,
            // In one order, so that a translation does not depend on which objects were applied last.
            Manifests = [.. manifests.OrderBy(one => KubeName.Of(one).Origin, StringComparer.Ordinal)],
            IsIncremental = true,
            Existing = existing,
            Gateway = gateway,
        };
        var plan = input.Manifests.IsEmpty ? new ManifestPlan([], []) : ManifestPlanner.Plan(input);
        var own = plan.Namespaces.FirstOrDefault(one => one.Namespace == space);
        var stack = own?.Stack ?? new StackPlan
        {
            Name = StackNames.Applied, Services = [], Networks = [], Secrets = [], Configs = [], Warnings = [],
        };
        return new(stack with { IsFromManifests = true, Warnings = plan.Warnings }, own?.Quota, []);
    }
}
