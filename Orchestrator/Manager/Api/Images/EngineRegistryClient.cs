using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Images;

internal sealed class EngineRegistryClient(ApiContext context) : IEngineRegistryClient
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public async Task<RegistryImage?> FindAsync(ImageName image, RegistryCredentials? credentials, CancellationToken ct)
    {
        var authorization = credentials?.ToHeader() ?? RegistryCredentials.None;
        var found = await TryCallAsync(HttpMethod.Get, $"/distribution/{image.Text}/json",
            request => request.Headers.Add(RegistryHeader.Name, authorization), ct);
        var manifest = found.Field("Descriptor");
        if (!ImageName.IsDigest(manifest.Text("digest")))
            return null;
        var platforms = found.Field("Platforms").Items()
            .Select(item => new ImagePlatform(item.Text("architecture"), item.Text("os"), item.Text("variant")));
        return new RegistryImage(manifest.Text("mediaType"), manifest.Text("digest"), manifest.Number("size"))
        {
            Platforms = [.. platforms.Where(ImagePlatform.IsKnown).Distinct()],
        };
    }

    public async Task<bool> TryLoginAsync(RegistryCredentials credentials, CancellationToken ct) =>
        await TryCallAsync(HttpMethod.Post, "/auth",
            request => request.Content = NodeEngine.Body(JsonNode.Parse(credentials.ToJson())!), ct) is not null;

    private async Task<JsonNode?> TryCallAsync(
        HttpMethod method, string target, Action<HttpRequestMessage> addCredentials, CancellationToken ct)
    {
        if (context.Engines.Local is not { } engine)
            return null;
        using var deadline = new Deadline(Timeout, context.Time, ct);
        try
        {
            using var request = await engine.CreateRequestAsync(method, target, ApiVersions.Newest, deadline.Token);
            addCredentials(request);
            using var response = await engine.SendAsync(request, deadline.Token);
            await NodeEngine.RequireSuccessAsync(response, deadline.Token);
            return JsonNode.Parse(await response.Content.ReadAsByteArrayAsync(deadline.Token));
        }
        catch (Exception e) when (e is ApiException or HttpRequestException or JsonException || deadline.HasExpired)
        {
            return null;
        }
    }
}
