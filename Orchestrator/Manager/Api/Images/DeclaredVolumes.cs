using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Reads the <c>VOLUME</c> paths of an image from an engine that has it.</summary>
internal static class DeclaredVolumes
{
    /// <summary>This host's engine, and one other that lists the image.</summary>
    public static IEnumerable<NodeEngine> LikelyEngines(ApiContext context, ManagerContext manager, string image)
    {
        if (context.Engines.Local is { IsUnresponsive: false } local)
            yield return local;
        var node = manager.Store.Current.Nodes.Values.FirstOrDefault(
            candidate => candidate.IsReady && candidate.Description.Images.Contains(NameInEngine(image)));
        if (node is not null && context.Engines.OfCluster(manager).Of(node.Id) is { IsUnresponsive: false } remote)
            yield return remote;
    }

    /// <returns>null if none of the engines that respond has the image</returns>
    public static async Task<List<string>?> FindAsync(
        IEnumerable<NodeEngine> engines, string image, CancellationToken ct)
    {
        foreach (var engine in engines)
        {
            try
            {
                if (await engine.FindAsync($"/images/{NameInEngine(image)}/json", ct) is { } details)
                    return [.. details.Field("Config").Field("Volumes").Members().Select(volume => volume.Key)];
            }
            catch (ApiException)
            {
                // Another engine or the registry may have the image.
            }
        }
        return null;
    }

    private static string NameInEngine(string image) =>
        PushedReference.IsPushed(image) ? PushedReference.EngineNameOf(image) : image;
}
