FROM lab/django:6
ARG RELEASE
ENV DJANGO_SETTINGS_MODULE=shop.settings PYTHONPATH=/app
COPY shop /app/shop
COPY releases/$RELEASE /app/shop
