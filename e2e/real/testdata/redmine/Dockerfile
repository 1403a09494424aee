FROM debian:12
ENV DEBIAN_FRONTEND=noninteractive LANG=C.UTF-8 RAILS_ENV=production REDMINE_INSTANCE=default
RUN apt-get update && apt-get install -y --no-install-recommends dbconfig-no-thanks redmine redmine-pgsql puma
COPY database.yml configuration.yml /etc/redmine/default/
WORKDIR /usr/share/redmine
ARG PLUGINS
RUN apt-get install -y --no-install-recommends $PLUGINS \
    && echo 'gem "puma"' >Gemfile.local && bundle install --local --quiet
USER www-data
VOLUME /var/lib/redmine/default/files
EXPOSE 3000
CMD ["bundle", "exec", "puma", "--port", "3000"]
