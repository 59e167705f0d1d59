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

/// <summary>
/// One member of a group made of the package DotNext.Net.Cluster, in a process of its own. Tests ask it over a socket.
/// </summary>
internal sealed class DotNextMember(RaftCluster cluster, DotNextState state)
{
    private const int LowerElectionMilliseconds = 1000;

    /// <summary>Until whoever started it is gone, and with that its end of the standard input.</summary>
    public static async Task RunAsync(DotNextSetup setup)
    {
        File.Delete(setup.Socket); // of the life before, which may have been killed
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(setup.Socket));
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        await using var app = builder.Build();

        await using var state = new DotNextState(Path.Combine(setup.Data, "snapshots"), setup.SnapshotEntries);
        // Before the log is made: that begins behind the snapshot that it finds here.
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
    /// All that decides what of the log survives. The package flushes what is appended before it is committed, and with
    /// each commit writes the checkpoint up to which the log is read at a start. That cannot be turned off: the options
    /// for it, FlushOnCommit and FlushInterval, are obsolete and have no effect.
    /// </summary>
    private static WriteAheadLog.Options LogOptions(DotNextSetup setup) => new()
    {
        Location = Path.Combine(setup.Data, "log"),
        // The default: pages are mapped files, and what was written to them outlives a killed process even before it is
        // flushed. The other choice, private memory, is said to be faster, and does not.
        MemoryManagement = WriteAheadLog.MemoryManagementStrategy.SharedMemory,
    };

    private static RaftCluster.TcpConfiguration Configuration(DotNextSetup setup, ILoggerFactory loggers)
    {
        var self = new IPEndPoint(DotNextSetup.Address, setup.Ports[setup.Member]);
        var configuration = new RaftCluster.TcpConfiguration(self)
        {
            // As long as ours and etcd's, the upper one twice the lower as recommended: with the default of 150 ms a
            // busy machine would elect again and again. Limits for connections and requests follow from it.
            LowerElectionTimeout = LowerElectionMilliseconds,
            UpperElectionTimeout = 2 * LowerElectionMilliseconds,
            // All members are known from the start and stay the same, so nobody begins alone, nobody is announced, and
            // the list needs no file: each start gives it again.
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

    /// <summary>Acknowledged when the package says that the entry is committed.</summary>
    private async Task<IResult> PutAsync(string key)
    {
        if (cluster.LeadershipToken.IsCancellationRequested)
            return Refusal("this member does not lead");
        try
        {
            // Without a token: nothing that a client does ends it halfway.
            await cluster.ReplicateAsync(DotNextState.Put(key), token: CancellationToken.None);
            return Results.Ok();
        }
        catch (Exception exception) when (exception is InvalidOperationException or OperationCanceledException)
        {
            return Refusal($"it is not known whether it was put: {exception.Message}");
        }
    }

    /// <summary>What this member has applied, once that is all that was committed when it was asked.</summary>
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
