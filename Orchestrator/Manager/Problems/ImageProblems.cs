using Orchestrator.Control.Images;
using Orchestrator.Core.Images;

namespace Orchestrator.Manager.Problems;

/// <summary>Finds used images that were pushed to nodes instead of a registry, and that no node has. Pure.</summary>
internal static class ImageProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state)
    {
        var services = FeatureIndex.WithPushedImage(state).Select(revision => revision.ServiceId).Distinct()
            .Select(state.Service).OfType<Service>().ToList();
        if (services.Count == 0)
            yield break;
        var copies = ImageCatalog.Copies(state).Where(copy => !copy.Node.IsDown).ToLookup(copy => copy.Name.Digest);
        foreach (var service in services)
            foreach (var image in service.Spec.Template.AllImages())
                if (PushedReference.TryParse(image, out var name) && !copies[name.Digest].Of(image).Any())
                    yield return Problem.Of(ProblemKind.Image, service, new(Severity.Warn, "images",
                        $"no available node has the image of service {ServiceProblems.NameOf(service)}",
                        $"{PushedReference.TagOf(name)} was pushed to the nodes, so no new task can pull it",
                        $"deploy again with --build, or run swarmnet image push {PushedReference.TagOf(name)}"));
    }
}
