using Orchestrator.Control.Safety;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Images;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Finds the images that run in the stack of <see cref="DesiredStackDto.ImagesFrom"/>. Pure.</summary>
internal sealed class PromotedImages
{
    private readonly StackChanges _changes;
    private readonly StateSnapshot _state;
    private readonly Dictionary<string, RecordedService> _services;

    /// <exception cref="ApiException">the caller may not deploy there, or the stacks share no service</exception>
    public PromotedImages(StackChanges changes, string source)
    {
        var (ns, stack) = source.Split('/') switch
        {
            [[_, ..] name] => (changes.Name, name),
            [var space, [_, ..] name] when Namespaces.IsValid(space) => (space, name),
            _ => throw ApiException.Bad($"'{source}' is not a valid source of images: expected NAMESPACE/STACK"),
        };
        var permission = new Permission(Verb.Update, "service");
        var manager = changes.Manager.For(changes.Manager.Caller.In(ns), permission);
        manager.Require(permission, "only a user who may deploy a stack may take its images");
        (_changes, _state) = (changes, manager.State);
        _services = new StackRevisions(_state, stack).Snapshot(new() { Stack = stack }).Services
            .DistinctBy(service => KeyOf(stack, service.Spec.Name))
            .ToDictionary(service => KeyOf(stack, service.Spec.Name), StringComparer.Ordinal);
        var names = changes.Document.Only
            ?? changes.Document.Namespaces.SelectMany(one => one.Services).Select(service => service.Spec.Name!);
        if (!names.Any(name => _services.ContainsKey(KeyOf(changes.Stack, name))))
            throw changes.Refusal(
                StatusCodes.Status404NotFound, $"stack {stack} in namespace {ns} has none of these services", [],
                $"List its services: swarmnet stack services -n {ns} {stack}");
    }

    /// <param name="container">the name of an init container or sidecar; null for the main container</param>
    /// <returns>null if the other stack has no such container</returns>
    /// <exception cref="ApiException">the other service runs several images</exception>
    public ResolvedImage? Find(ServiceChange change, string? container)
    {
        if (_services.GetValueOrDefault(KeyOf(_changes.Stack, change.Name)) is not { } source)
            return null;
        var images = InUse.SpecsOf(_state, _state.ServiceNamed(source.Spec.Name)!).Select(ImageOf).Distinct();
        if (!OneShots.RunsToCompletion(source.Spec) && images.Count() > 1)
            throw _changes.Refusal(
                StatusCodes.Status409Conflict, $"service {source.Spec.Name} has not finished its update", [],
                "Wait for its deployment, or roll it back");
        return container is null ? ResolvedImage.Of(source) : ImageOf(source.Spec) is { } image ? new(image, []) : null;

        string? ImageOf(ServiceSpec spec) =>
            (container is null ? spec.Template.Container : spec.Template.PodContainer(container)?.Container)?.Image;
    }

    /// <summary>The service's name in its files. Those from manifests have no prefix.</summary>
    private static string KeyOf(string stack, string service) =>
        service.StartsWith($"{stack}_", StringComparison.Ordinal) ? service[(stack.Length + 1)..] : service;
}
