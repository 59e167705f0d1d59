using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>Adds a password to a repository. Each password is a key, which restic stores in its own file.</summary>
internal sealed class ResticKeys(ResticProcess restic)
{
    /// <summary>The user name of the keys that swarmnet has added. No other key is ever removed.</summary>
    private const string Owner = "swarmnet";

    /// <summary>restic tries the keys in turn whenever it opens the repository, about half a second for each.</summary>
    private const int MaxOwnKeys = 5;

    /// <summary>Newer versions try only this many keys, so one more could make any password fail.</summary>
    private const int MaxKeys = 20;

    /// <summary>Removes old keys first, so that a wrong clock cannot cause the removal of the new one.</summary>
    public async Task<ResticResult> AddAsync(string password, CancellationToken ct)
    {
        var keys = await ListAsync(ct);
        var count = keys.Length;
        var expired = keys.Where(key => key.UserName == Owner).OrderByDescending(key => key.Current)
            .ThenByDescending(key => key.Created, StringComparer.Ordinal).Skip(MaxOwnKeys - 1);
        foreach (var key in expired)
            // A removal fails while a backup holds a lock. The next rotation repeats it.
            if ((await restic.RunAsync(new(["key", "remove", "--", key.Id], DiscardAsync), ct)).Code == 0)
                count--;
        if (count >= MaxKeys)
            throw new ResticException(
                $"the repository has {count} keys, and restic tries {MaxKeys}: remove some with restic key remove");
        var add = new ResticCall(["key", "add", $"--user={Owner}"], DiscardAsync)
        {
            Write = (input, token) => input.WriteAsync(Encoding.UTF8.GetBytes($"{password}\n"), token).AsTask(),
        };
        (await restic.RunAsync(add, ct)).EnsureSuccess();
        return new ResticResult();
    }

    private static Task DiscardAsync(Stream output, CancellationToken ct) => output.CopyToAsync(Stream.Null, ct);

    private async Task<ResticKey[]> ListAsync(CancellationToken ct)
    {
        ResticKey[]? keys = null;
        (await restic.RunAsync(new(["key", "list", "--json", "--no-lock"], ReadAsync), ct)).EnsureSuccess();
        return keys ?? throw new ResticException("cannot parse restic's list of keys");

        async Task ReadAsync(Stream output, CancellationToken token)
        {
            try
            {
                await using var limited = new ResticRecordStream(output);
                keys = await JsonSerializer.DeserializeAsync(limited, ResticKeyJson.Default.ResticKeyArray, token);
            }
            catch (JsonException)
            {
                await DiscardAsync(output, token);
            }
        }
    }
}

/// <param name="Current">this key has opened the repository</param>
/// <param name="Created">such as <c>2027-01-05 18:39:15</c></param>
internal sealed record ResticKey(string Id = "", string UserName = "", bool Current = false, string Created = "");

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ResticKey[]))]
internal sealed partial class ResticKeyJson : JsonSerializerContext;
