using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Images;

/// <summary>Recognizes the webhook notifications of distribution (also GitLab's registry) and Harbor. Pure.</summary>
public static class RegistryNotification
{
    /// <summary>Whether no event gives a tag a new image, as with pulls and layer uploads. False if unknown.</summary>
    public static bool ChangesNoTag(ReadOnlyMemory<byte> body) => !body.IsEmpty && IsJsonWhere(body, root =>
        root.Member("events") is { ValueKind: JsonValueKind.Array } events
            ? events.EnumerateArray().All(IsOtherDistributionEvent)
            : IsOtherHarborEvent(root));

    /// <summary>Whether the notification reports only pushes of other repositories or tags. False if unknown.</summary>
    public static bool IsAboutOtherImages(ReadOnlyMemory<byte> body, ImageName image)
    {
        return IsJsonWhere(body, root => PushesIn(root).ToList() is [_, ..] pushes && pushes.TrueForAll(IsOther));

        // A proxy or a mirror may add a prefix to the image's path.
        bool IsOther((string Repository, string Tag) push) =>
            (push.Repository.Length > 0 && !$"/{image.Path}".EndsWith($"/{push.Repository}", StringComparison.Ordinal))
            || (push.Tag.Length > 0 && push.Tag != image.TagOrDefault);
    }

    private static bool IsJsonWhere(ReadOnlyMemory<byte> body, Func<JsonElement, bool> matches)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            return matches(json.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Reads the formats of distribution, Docker Hub and Harbor. An unknown part is empty.</summary>
    private static IEnumerable<(string Repository, string Tag)> PushesIn(JsonElement root)
    {
        if (root.Member("events") is { ValueKind: JsonValueKind.Array } events)
            return events.EnumerateArray().Where(item => !IsOtherDistributionEvent(item))
                .Select(item => item.Member("target")).Select(push => (push.Text("repository"), push.Text("tag")));
        if (root.Member("push_data") is { ValueKind: JsonValueKind.Object } hub)
            return [(root.Member("repository").Text("repo_name"), hub.Text("tag"))];
        var data = root.Member("event_data") is { ValueKind: JsonValueKind.Object } own ? own : root.Member("data");
        return data.Member("resources") is { ValueKind: JsonValueKind.Array } resources
            ? resources.EnumerateArray().Select(item => (data.Member("repository").Text("name"), item.Text("tag")))
            : [];
    }

    private static bool IsOtherDistributionEvent(JsonElement item) => item.Text("action") switch
    {
        "pull" or "mount" or "delete" => true,
        "push" => item.Member("target").Text("url").Split('/') is [.., "blobs", _] || IsPushByDigest(item),
        _ => false,
    };

    /// <summary>The images of a multi-platform index are pushed without a tag, before the index.</summary>
    private static bool IsPushByDigest(JsonElement item)
    {
        var target = item.Member("target");
        return target.Text("digest").Length > 0 && target.Text("tag").Length == 0;
    }

    /// <summary>Harbor sends its own format or CloudEvents.</summary>
    private static bool IsOtherHarborEvent(JsonElement root)
    {
        var type = root.Text("type");
        var isHarbor = type.StartsWith("harbor.", StringComparison.Ordinal)
            || (type.Length > 0 && root.Member("event_data").ValueKind == JsonValueKind.Object);
        return isHarbor && !type.Contains("push", StringComparison.OrdinalIgnoreCase)
            && !type.Contains("replication", StringComparison.OrdinalIgnoreCase);
    }
}
