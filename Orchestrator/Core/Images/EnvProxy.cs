using System.Net;

namespace Orchestrator.Core.Images;

/// <summary>The proxy from the environment. As in Docker engines, loopback addresses bypass it.</summary>
internal sealed class EnvProxy(IWebProxy named) : IWebProxy
{
    public ICredentials? Credentials
    {
        get => named.Credentials;
        set => named.Credentials = value;
    }

    public Uri? GetProxy(Uri destination) => IsBypassed(destination) ? null : named.GetProxy(destination);

    public bool IsBypassed(Uri host) => host.IsLoopback || named.IsBypassed(host);
}
