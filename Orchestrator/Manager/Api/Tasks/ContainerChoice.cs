using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Tasks;

/// <summary>Resolves the parameter <c>container</c> of the routes for logs, exec and copies. Pure.</summary>
internal static class ContainerChoice
{
    public const string Parameter = "container";

    /// <summary>Renaming the main container replaces no task, so its name is the service's current one.</summary>
    public static string MainName(StateSnapshot state, ServiceTask task) =>
        PodOptions.MainName.Of(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task));

    /// <summary>Whether the name belongs to an init container or sidecar of the task.</summary>
    public static bool IsPodContainer(StateSnapshot state, ServiceTask task, string name) =>
        state.SpecOf(task).Template.PodContainers().Any(container => container.Name == name);

    /// <param name="name">empty for the main container</param>
    public static bool Has(StateSnapshot state, ServiceTask task, string name) =>
        name.Length == 0 || IsPodContainer(state, task, name) || name == MainName(state, task);

    /// <param name="services">their containers also count, even if no task has them yet</param>
    /// <exception cref="ApiException">no container has the name</exception>
    public static void Require(
        StateSnapshot state, IEnumerable<ServiceTask> tasks, IEnumerable<Service> services, string name)
    {
        if (name.Length == 0)
            return;
        var names = services.SelectMany(service => NamesOf(service.Spec, PodOptions.MainName.Of(service.Spec)))
            .Concat(tasks.SelectMany(task => NamesOf(state.SpecOf(task), MainName(state, task)))).Distinct().ToList();
        if (!names.Contains(name))
            throw ApiException.Missing($"there is no container {name}: use one of {string.Join(", ", names)}");
    }

    private static IEnumerable<string> NamesOf(ServiceSpec spec, string main) =>
        spec.Template.PodContainers().Select(container => container.Name).Prepend(main);
}
