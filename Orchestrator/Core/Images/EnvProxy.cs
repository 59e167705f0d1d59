using System.Net;

namespace Orchestrator.Core.Images;

/// <summary>The proxy from the environment. As in Docker engines, loopback addresses bypass it.</summary>
internal sealed class EnvProxy(IWebProxy inner) : IWebProxy
{
    public ICredentials? Credentials
    {
        get => inner.Credentials;
        set => inner.Credentials = value;
    }

    public Uri? GetProxy(Uri destination) => IsBypassed(destination) ? null : inner.GetProxy(destination);

    public bool IsBypassed(Uri host) => host.IsLoopback || inner.IsBypassed(host);
}
