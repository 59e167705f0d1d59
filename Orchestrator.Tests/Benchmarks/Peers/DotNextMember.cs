using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using DotNext.Net.Security;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orchestrator.Tests.Benchmarks.Raft;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>One DotNext.Net.Cluster member in its own process. Tests send it requests over a socket.</summary>
internal sealed class DotNextMember(RaftCluster cluster, DotNextState state)
{
    private const int LowerElectionMilliseconds = 1000;

    /// <summary>Runs until the parent process exits, which closes standard input.</summary>
    public static async Task RunAsync(DotNextSetup setup)
    {
        File.Delete(setup.Socket); // left over if the previous process was killed
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(setup.Socket));
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        await using var app = builder.Build();

        await using var state = new DotNextState(Path.Combine(setup.Data, "snapshots"), setup.SnapshotEntries);
        // Restore before creating the log, which starts after the restored snapshot.
        await state.RestoreAsync();
        await using var log = new WriteAheadLog(LogOptions(setup), state);
        using var cluster = new RaftCluster(Configuration(setup, app.Services.GetRequiredService<ILoggerFactory>()))
        {
            AuditTrail = log,
        };
        await cluster.StartAsync();

        new DotNextMember(cluster, state).Answer(app);
        await app.StartAsync();
        await Console.In.ReadToEndAsync();
    }

    /// <summary>
    /// The options that affect log durability. The package flushes appended entries before committing them. Each commit
    /// writes the checkpoint up to which the log is read at startup. This cannot be turned off: FlushOnCommit and
    /// FlushInterval are obsolete and have no effect.
    /// </summary>
    private static WriteAheadLog.Options LogOptions(DotNextSetup setup) => new()
    {
        Location = Path.Combine(setup.Data, "log"),
        // The default: pages are memory-mapped files, so even unflushed writes survive a killed process.
        // The alternative, private memory, is reportedly faster but loses them.
        MemoryManagement = WriteAheadLog.MemoryManagementStrategy.SharedMemory,
    };

    private static RaftCluster.TcpConfiguration Configuration(DotNextSetup setup, ILoggerFactory loggers)
    {
        var self = new IPEndPoint(DotNextSetup.Address, setup.Ports[setup.Member]);
        var configuration = new RaftCluster.TcpConfiguration(self)
        {
            // Matches swarmnet and etcd; the upper timeout is twice the lower, as recommended. The default of 150 ms
            // causes repeated elections on a busy machine. Connection and request timeouts derive from these.
            LowerElectionTimeout = LowerElectionMilliseconds,
            UpperElectionTimeout = 2 * LowerElectionMilliseconds,
            // Membership is static, so no member bootstraps alone or is announced.
            // The member list is passed at every start and needs no file.
            ColdStart = false,
            ConfigurationStorage = null,
            SslOptions = Tls(setup.Directory),
            LoggerFactory = loggers,
        };
        var members = ((InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage!)
            .CreateInitialConfigurationBuilder();
        foreach (var port in setup.Ports)
            members.Add(new IPEndPoint(DotNextSetup.Address, port));
        members.Build();
        return configuration;
    }

    private static SslOptions Tls(string directory)
    {
        var own = X509Certificate2.CreateFromPemFile(
            Path.Combine(directory, PeerCertificates.Certificate), Path.Combine(directory, PeerCertificates.Key));
        var authority = X509CertificateLoader.LoadCertificateFromFile(
            Path.Combine(directory, PeerCertificates.Authority));
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { authority },
        };
        return new SslOptions
        {
            ServerOptions = new SslServerAuthenticationOptions
            {
                ServerCertificate = own, ClientCertificateRequired = true, CertificateChainPolicy = trust,
            },
            ClientOptions = new SslClientAuthenticationOptions
            {
                TargetHost = $"{DotNextSetup.Address}", ClientCertificates = [own], CertificateChainPolicy = trust,
            },
        };
    }

    private void Answer(IEndpointRouteBuilder app)
    {
        app.MapGet("/leads", () => !cluster.LeadershipToken.IsCancellationRequested);
        app.MapPost("/keys/{key}", PutAsync);
        app.MapGet("/keys", ReadAsync);
        app.MapPost("/load", LoadAsync);
    }

    /// <summary>Acknowledges the write once the package reports the entry as committed.</summary>
    private async Task<IResult> PutAsync(string key)
    {
        if (cluster.LeadershipToken.IsCancellationRequested)
            return Refusal("this member does not lead");
        try
        {
            // No cancellation token: a client must not abort the write halfway.
            await cluster.ReplicateAsync(DotNextState.Put(key), token: CancellationToken.None);
            return Results.Ok();
        }
        catch (Exception exception) when (exception is InvalidOperationException or OperationCanceledException)
        {
            return Refusal($"it is not known whether it was put: {exception.Message}");
        }
    }

    /// <summary>Returns the state once every entry committed before the request has been applied.</summary>
    private async Task<IResult> ReadAsync(CancellationToken ct)
    {
        try
        {
            await cluster.ApplyReadBarrierAsync(ReadBarrierType.Strong, ct);
            return Results.Json(state.Contents);
        }
        catch (QuorumUnreachableException exception)
        {
            return Refusal(exception.Message);
        }
    }

    /// <summary>Sequential clients in this process.</summary>
    private Task<RaftGroupLoad> LoadAsync(int clients, double seconds, int bytes)
    {
        Task PutAsync(int client) => cluster.ReplicateAsync(
            DotNextState.Put($"writer{client:D3}", bytes), token: CancellationToken.None).AsTask();
        return RaftGroupLoad.RunAsync(clients, TimeSpan.FromSeconds(seconds), PutAsync);
    }

    private static IResult Refusal(string message) =>
        Results.Text(message, statusCode: StatusCodes.Status503ServiceUnavailable);
}
