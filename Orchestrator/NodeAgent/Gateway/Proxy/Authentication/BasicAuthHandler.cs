using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Authentication;

/// <summary>Basic authentication against one htpasswd file.</summary>
internal sealed class BasicAuthHandler
{
    private const int MaxCredentialBytes = 1024;
    private const int MaxWaiting = 64;
    private const int MaxVerified = 10_000;

    /// <summary>Password hashes are slow by design. Guessing must not take more than one core of the process.</summary>
    private static readonly SemaphoreSlim Hashing = new(1);

    /// <summary>Keyed by user name, whose bytes are read as Latin-1 like those of headers.</summary>
    private readonly Dictionary<string, string> _hashes = new(StringComparer.Ordinal);

    /// <summary>SHA-256 digests of valid credentials, so that only a user's first request is slow.</summary>
    private readonly ConcurrentDictionary<string, bool> _verified = new(StringComparer.Ordinal);
    private int _waiting;

    public BasicAuthHandler(string file)
    {
        foreach (var line in file.Split('\n', StringSplitOptions.TrimEntries))
            if (line is [not '#', ..] && line.Split(':') is [var user, var hash, ..])
                _hashes.TryAdd(Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(user)), hash);
    }

    /// <returns>null if the request is to be forwarded</returns>
    public async ValueTask<LocalReply?> AuthenticateAsync(Exchange exchange)
    {
        var headers = exchange.Http.Request.Headers;
        if (Decode(headers.Authorization.ToString()) is not { } credential || _hashes.Count == 0
            || credential.IndexOf((byte)':') is not (> 0 and var colon))
            return LocalReply.Unauthorized;
        var user = Encoding.Latin1.GetString(credential, 0, colon);
        var digest = Convert.ToHexString(SHA256.HashData(credential));
        if (!_verified.ContainsKey(digest)
            && await VerifyAsync(user, credential[(colon + 1)..], digest, exchange.Http.RequestAborted)
                is { } rejection)
            return rejection;

        // The task must not see the password, nor mistake it for one of its own logins.
        headers.Authorization = default;
        exchange.User = user;
        return null;
    }

    private static byte[]? Decode(string header)
    {
        const string Scheme = "Basic ";
        Span<byte> bytes = stackalloc byte[MaxCredentialBytes];
        return header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            && Convert.TryFromBase64Chars(header.AsSpan(Scheme.Length), bytes, out var length)
                ? bytes[..length].ToArray()
                : null;
    }

    private async Task<LocalReply?> VerifyAsync(string user, byte[] password, string digest, CancellationToken ct)
    {
        try
        {
            if (Interlocked.Increment(ref _waiting) > MaxWaiting)
                return LocalReply.TooManyLogins;
            await Hashing.WaitAsync(ct);
        }
        catch (OperationCanceledException)
        {
            return LocalReply.ClientClosed;
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
        try
        {
            // A browser sends several requests at once.
            if (_verified.ContainsKey(digest))
                return null;

            // An unknown user takes as long as a known one.
            var hash = _hashes.GetValueOrDefault(user);
            var matches = await DedicatedThread.RunAsync(
                () => PasswordHashes.Verify(password, hash ?? _hashes.Values.First()));
            if (!matches || hash is null)
                return LocalReply.Unauthorized;
            if (_verified.Count >= MaxVerified)
                _verified.Clear();
            _verified[digest] = true;
            return null;
        }
        finally
        {
            Hashing.Release();
        }
    }
}
