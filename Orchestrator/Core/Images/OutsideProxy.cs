using System.Net;

namespace Orchestrator.Core.Images;

/// <summary>The proxy that the environment names, as engines take it: never for this host itself.</summary>
internal sealed class OutsideProxy(IWebProxy named) : IWebProxy
{
    public ICredentials? Credentials
    {
        get => named.Credentials;
        set => named.Credentials = value;
    }

    public Uri? GetProxy(Uri destination) => IsBypassed(destination) ? null : named.GetProxy(destination);

    public bool IsBypassed(Uri host) => host.IsLoopback || named.IsBypassed(host);
}
