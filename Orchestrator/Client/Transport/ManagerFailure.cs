using System.Security.Cryptography;

namespace Orchestrator.Client.Transport;

internal sealed record ManagerFailure(string Host, string Reason)
{
    /// <summary>The error code of the manager's response; null if there was none.</summary>
    public string? Code { get; init; }

    /// <summary>The request certainly had no effect.</summary>
    public bool HadNoEffect { get; init; }

    public bool IsUntrusted { get; init; }

    /// <summary>The host has accepted the connection, but the daemon has not responded in time.</summary>
    public bool IsSlow { get; init; }

    public static bool IsTransportError(Exception error) => error is IOException or OperationCanceledException
        or HttpRequestException { HttpRequestError: not HttpRequestError.ConfigurationLimitExceeded };

    public static ManagerFailure Of(string host, Exception error) =>
        new(host, error is OperationCanceledException ? "no response" : error.GetBaseException().Message)
        {
            IsSlow = error is OperationCanceledException,
            IsUntrusted = error.GetBaseException() is CryptographicException,
            HadNoEffect = error is OperationCanceledException { InnerException: TimeoutException } // while connecting
                or HttpRequestException
                {
                    HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                        or HttpRequestError.SecureConnectionError,
                },
        };

    /// <returns>null if another manager would respond in the same way</returns>
    public static async Task<ManagerFailure?> OfAsync(string host, HttpResponseMessage response, CancellationToken ct)
    {
        if ((int)response.StatusCode < 500)
            return null;
        var error = ApiErrors.From(response.StatusCode, await response.Content.ReadAsByteArrayAsync(ct), host);
        return error.Code switch
        {
            ErrorCodes.NotManager or ErrorCodes.NotInCluster =>
                new(host, "not an active manager") { Code = error.Code, HadNoEffect = true },
            // A proposal that lost its leader may still be committed by the next one.
            ErrorCodes.NoLeader => new(host, "no leader") { Code = error.Code },
            ErrorCodes.Unavailable => new(host, error.Message) { Code = error.Code },
            _ => null,
        };
    }

    public static CliException Unreachable(TlsTarget target, IReadOnlyList<ManagerFailure> failures)
    {
        var hasNoLeader = failures.Any(failure => failure.Code == ErrorCodes.NoLeader);
        var cluster = target.Context is { } name ? $"context {name}" : "the cluster";
        var fix = hasNoLeader
            ? "Restore quorum (a majority of the managers), then run the command again."
            : ConnectionHint(target, failures);
        return CliException.Transient(
            ExitCode.Unreachable, $"no manager of {cluster} is available", string.Join('\n', failures), fix);
    }

    public CliException OutcomeUnknown() => new(
        ExitCode.Unreachable, "the manager did not confirm the change, which may or may not have been applied",
        ToString(), "Check the current state before you run the command again.");

    public override string ToString() => $"at tcp://{Host}: {Reason}";

    private static string ConnectionHint(TlsTarget target, IReadOnlyList<ManagerFailure> failures)
    {
        if (failures.Any(failure => failure.IsSlow))
            return "A manager accepts connections, but is overloaded or frozen. Try again, or check that host.";
        if (!failures.Any(failure => failure.IsUntrusted))
            return "Check the addresses, and that the TLS listener is on: run swarmnet doctor on a manager.";
        return "Check that the host is a manager of this cluster. If it is locked, unlock it on that host.\n"
            + "If the API's CA was rotated, get the new certificate from an administrator and "
            + (target.Context is null
                ? "point SWARMNET_CA_CERT to it."
                : $"run: swarmnet context update {target.Context} --ca-cert FILE");
    }
}
