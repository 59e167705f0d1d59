using Orchestrator.Client.Transport;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Transport;

internal sealed class BlockingRequestTests
{
    /// <summary>Connections are opened on the thread pool. If waiting requests occupied it, those behind them would
    /// time out although the daemon accepts connections.</summary>
    [Test]
    public async Task A_waiting_request_occupies_no_thread_of_the_pool()
    {
        await using var daemon = await FakeEngine.StartAsync(_ => Task.CompletedTask);
        using var recorder = new ThreadRecorder();
        var address = ApiAddress.Parse(daemon.Endpoint) with { Decorate = recorder.Around };
        using var api = new ApiClient(address, TimeProvider.System);

        await api.DeleteAsync("/services/web", default);

        Assert.That(recorder.BlockedPoolThread, Is.False);
    }

    private sealed class ThreadRecorder : DelegatingHandler
    {
        public bool? BlockedPoolThread { get; private set; }

        public ThreadRecorder Around(HttpMessageHandler inner)
        {
            InnerHandler = inner;
            return this;
        }

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            BlockedPoolThread = Thread.CurrentThread.IsThreadPoolThread;
            return base.Send(request, cancellationToken);
        }
    }
}
