using System.Reflection;

namespace Orchestrator.Tests.Unit.Rules;

internal static class ProductAssemblies
{
    public static ImmutableArray<Assembly> All { get; } =
    [
        Assembly.Load("swarmnet"),
        .. Assembly.Load("swarmnet").GetReferencedAssemblies()
            .Where(name => name.Name!.StartsWith("Orchestrator.", StringComparison.Ordinal)).Select(Assembly.Load),
    ];

    public static IEnumerable<Type> Types => All.SelectMany(assembly => assembly.GetTypes());
}
