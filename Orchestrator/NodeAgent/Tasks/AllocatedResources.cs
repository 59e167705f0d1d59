namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Exposes a task's assigned generic resources to it, as Docker does.</summary>
internal static class AllocatedResources
{
    /// <summary><c>DOCKER_RESOURCE_GPU=uuid1,uuid2</c>, or the number where units have no names.</summary>
    public static ContainerSpec AddTo(ContainerSpec container, ImmutableArray<GenericResource> allocated)
    {
        var variables = allocated.GroupBy(resource => resource.Kind)
            .Select(kind => $"DOCKER_RESOURCE_{kind.Key.ToUpperInvariant()}={string.Join(',', kind.Select(Text))}");
        return container with { Env = container.Env.AddRange(variables) };
    }

    public static ImmutableArray<string> DevicesOf(ImmutableArray<GenericResource> allocated) =>
        [.. allocated.Select(resource => resource.Unit).Where(DevicePath.IsValid)];

    private static string Text(GenericResource resource) =>
        resource.Unit.Length > 0 ? resource.Unit : $"{resource.Count}";
}
